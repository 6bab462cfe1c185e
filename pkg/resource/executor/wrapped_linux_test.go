package executor_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

func TestScriptThatOthersCanChangeIsRefusedBehindAWrapper(t *testing.T) {
	dir := t.TempDir()
	r, err := executor.NewRunner(executor.RunnerOptions{Dir: dir, CgroupRoot: "none"})
	if err != nil {
		t.Fatal(err)
	}
	script := filepath.Join(dir, "start")
	if err := errors.Join(os.WriteFile(script, []byte("#!/bin/sh\n"), 0o700), os.Chmod(script, 0o777)); err != nil {
		t.Fatal(err)
	}
	run := func(command ...string) executor.Outcome {
		return r.Run(t.Context(), executor.Command{Scope: executor.Scope{Kind: executor.KindApplication, Name: "app"}, Op: "start", Path: command[0], Args: command[1:]})
	}
	for _, command := range [][]string{{"/bin/sh", "-c", "cd / && " + script + " now"}, {"/bin/sh", script}, {"/usr/bin/env", "A=1", script}} {
		if o := run(command...); o.Executed || !errors.Is(o.Err, executor.ErrUnsafe) {
			t.Errorf("%q: %+v", command, o)
		}
	}
	if o := run("/bin/sh", "-c", "/bin/cat "+script+"; "+dir+"/absent || /bin/true"); o.Err != nil {
		t.Errorf("a command that runs no such file: %v", o.Err)
	}
	if err := os.Chmod(script, 0o755); err != nil {
		t.Fatal(err)
	}
	for mode, safe := range map[os.FileMode]bool{0o777: false, 0o777 | os.ModeSticky: true, 0o755: true} {
		if err := os.Chmod(dir, mode); err != nil {
			t.Fatal(err)
		}
		if o := run("/bin/sh", script); o.Executed != safe {
			t.Errorf("in a directory of mode %v: %+v", mode, o)
		}
	}
}
