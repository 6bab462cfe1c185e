package deploy

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// runSRC runs the emulator's subsystem master until the test ends. Its subsystems end with it.
func (l *lpar) runSRC() {
	done := make(chan int)
	go func() { done <- fake.Master(l.bin) }()
	l.t.Cleanup(func() {
		if err := os.Remove(filepath.Join(l.bin, fake.ConfigName)); err != nil {
			l.t.Fatal(err)
		}
		<-done
	})
}

// awaitSubsystem waits until the subsystem's process fits. That is 0 while it is inoperative.
func (l *lpar) awaitSubsystem(name, what string, fits func(pid int) bool) (pid int) {
	l.t.Helper()
	tick := time.Tick(20 * time.Millisecond)
	for end := time.Now().Add(30 * time.Second); time.Now().Before(end); <-tick {
		change(l.t, l.cfg, func(w *fake.World) { pid = w.Run.Running[name].PID })
		if fits(pid) {
			return pid
		}
	}
	l.t.Fatalf("%s is not %s: its process is %d", name, what, pid)
	return 0
}

func TestSubsystemsReturnAfterSRCHasGivenUp(t *testing.T) {
	t.Parallel()
	l, _ := installedLPAR(t)
	l.runSRC()
	for name, program := range map[string]string{"hfdeadman": "cldeadman", "clstrmgrES": "clstrmgrd"} {
		write(t, filepath.Join(l.root, "opt/holdfast/sbin", program), "#!/bin/sh\nexec sleep 600\n", 0o755)
		command(t, l.bin, "startsrc", "-s", name)
		killed := 0
		returned := func() int {
			return l.awaitSubsystem(name, "back", func(pid int) bool { return pid > 0 && pid != killed })
		}
		kill := func() {
			killed = returned()
			if err := syscall.Kill(killed, syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}
		}
		for range 4 {
			kill()
		}
		returned()
		counter := filepath.Join(l.root, "var/run/holdfast", name+".respawns")
		if got := read(t, counter); got != "2\n" {
			t.Errorf("SRC has given up on %s %q times, want 2", name, got)
		}
		command(t, l.bin, "stopsrc", "-s", name)
		l.awaitSubsystem(name, "stopped", func(pid int) bool { return pid == 0 })

		// Without the method it stays down. It has not run after stopsrc either.
		command(t, l.bin, "rmnotify", "-n", name)
		command(t, l.bin, "startsrc", "-s", name)
		kill()
		l.awaitSubsystem(name, "given up", func(pid int) bool { return pid == 0 })
		if got := read(t, counter); got != "2\n" {
			t.Errorf("the method of %s has run %q times, want 2", name, got)
		}
	}
}

// SRC and sleep are fakes.
func TestRespawnPausesOnlyInLongSeries(t *testing.T) {
	const down = "echo inoperative"
	for name, c := range map[string]struct {
		count, lssrc, startsrc string
		age                    time.Duration
		sleeps, starts         int
	}{
		"no directory for the count": {lssrc: down, starts: 1},
		"the fifth time":             {count: "4", lssrc: down, starts: 1},
		"the sixth time":             {count: "5", lssrc: down, sleeps: 5, starts: 1},
		"a long series":              {count: "900", lssrc: down, sleeps: 60, starts: 1},
		"a series that is over":      {count: "900", age: 4 * time.Minute, lssrc: down, starts: 1},
		"a damaged count":            {count: "9x", lssrc: down, starts: 1},
		"a start that fails":         {lssrc: down, startsrc: `grep -q sleep "${0%/*}/calls"`, sleeps: 5, starts: 2},
		"started by hand meanwhile":  {count: "900", lssrc: `grep -q sleep "${0%/*}/calls" && echo active || ` + down, sleeps: 1},
		"removed":                    {lssrc: "exit 1", startsrc: "exit 1", sleeps: 1, starts: 1},
	} {
		bin, calls := fakeBin(t, map[string]string{"lssrc": c.lssrc, "startsrc": c.startsrc, "sleep": ""})
		l := &lpar{t: t, shell: ksh(t), bin: bin, root: t.TempDir()}
		if c.count != "" {
			counter := filepath.Join(l.root, "var/run/holdfast/hfdeadman.respawns")
			write(t, counter, c.count+"\n", 0o644)
			if err := os.Chtimes(counter, time.Time{}, time.Now().Add(-c.age)); err != nil {
				t.Fatal(err)
			}
		}
		l.run(false, "aix/holdfast_respawn", "hfdeadman", "holdfast")
		if ran := read(t, calls); strings.Count(ran, "sleep 1\n") != c.sleeps || strings.Count(ran, "startsrc -s hfdeadman\n") != c.starts {
			t.Errorf("%s: it ran:\n%s", name, ran)
		}
	}
}
