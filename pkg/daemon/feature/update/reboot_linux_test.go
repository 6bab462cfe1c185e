package update

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// The fake AIX shutdown keeps running until it is told to exit, as the real script does until the machine is down.
func TestShutdownOnAIXOutlivesItsCaller(t *testing.T) {
	dir := t.TempDir()
	script := "#!/bin/sh\ncd " + dir + " || exit\nfor i in $(seq 600); do [ -e go ] && break; sleep 0.05; done\n" +
		"[ -e go ] && echo \"$*\" >new && mv new done\n"
	if err := os.WriteFile(filepath.Join(dir, "shutdown"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	c, err := RebootCommand(true, dir)
	if err != nil || filepath.Dir(c.Path) != dir {
		t.Fatal(c.Path, err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	out := executortest.Runner(t, "none").Run(ctx, c)
	cancel()
	if err := os.WriteFile(filepath.Join(dir, "go"), nil, 0o600); err != nil || out.Err != nil {
		t.Fatal(err, out.Err)
	}
	look := time.NewTicker(50 * time.Millisecond)
	defer look.Stop()
	for range 600 {
		if args, err := os.ReadFile(filepath.Join(dir, "done")); err == nil {
			if string(args) != "-Fr\n" {
				t.Errorf("shutdown %s", args)
			}
			return
		}
		<-look.C
	}
	t.Error("shutdown did not run to its end")
}
