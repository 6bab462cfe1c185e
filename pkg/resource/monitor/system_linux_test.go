package monitor

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// countedPS makes the test process emulate AIX, using this machine's ps. In POSIX, and on AIX, one -o with several
// names and an = is a single column.
func countedPS(t *testing.T) (runs func() int) {
	t.Helper()
	dir := t.TempDir()
	log := filepath.Join(dir, "runs")
	script := "#!/bin/sh\necho >>" + log + "\nfor a; do case $a in *=,*) exec /usr/bin/ps -e -o comm=;; esac; done\nexec /usr/bin/ps \"$@\"\n"
	if err := os.WriteFile(filepath.Join(dir, "ps"), []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	host.Use(host.AIX, dir)
	t.Cleanup(func() { host.Use("", "") })
	return func() int {
		text, _ := os.ReadFile(log)
		return bytes.Count(text, []byte("\n"))
	}
}

// On AIX, ps is used to find a process and its owner.
func TestProcessExitIsDetectedOnAIX(t *testing.T) {
	runs := countedPS(t)
	app := newApplication(t, "hfmon-aix")
	first := app.start()
	m := processMonitor("hfmon-aix")
	m.Owner = strconv.Itoa(os.Geteuid())
	_, events := watching(t, Config{Monitors: []cluster.ApplicationMonitor{m}, Running: true})
	for deadline := time.Now().Add(10 * time.Second); runs() == 0 && time.Now().Before(deadline); {
		time.Sleep(10 * time.Millisecond)
	}
	if err := first.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	next(t, events, Died)
}

// A live process is watched without running ps for each check.
func TestWatchingOnAIXIsCheap(t *testing.T) {
	runs := countedPS(t)
	p, ok := processOf(os.Getpid())
	if !ok || p.uid != os.Geteuid() {
		t.Fatalf("this process is %+v, %v", p, ok)
	}
	before := runs()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if dead, err := awaitDeath(ctx, []process{p}); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%+v, %v", dead, err)
		}
	})
	if n := runs() - before; n > 15 {
		t.Errorf("ps was run %d times in a minute", n)
	}
}
