package monitor

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// claims are set by a test, by process.
type claims struct {
	mu sync.Mutex
	of map[int]Claim
}

func (c *claims) set(pid int, claim Claim) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.of == nil {
		c.of = map[int]Claim{}
	}
	c.of[pid] = claim
}

func (c *claims) whose(_ context.Context, pid int, _ uint64) Claim {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.of[pid]
}

// When two applications run the same program, as two databases do, each is monitored by its own processes.
func TestUnrelatedProcessWithSameNameIsIgnored(t *testing.T) {
	app := newApplication(t, "hfmon-twins")
	foreign := app.start()
	var c claims
	config := Config{Monitors: []cluster.ApplicationMonitor{processMonitor("hfmon-twins")}, Whose: c.whose}
	if got, says := Look(t.Context(), config); got != StateStopped || !strings.Contains(says, "1 more with that name") {
		t.Errorf("only a foreign one runs: %s, %s", got, says)
	}
	c.set(foreign.Process.Pid, Possible)
	own := app.start()
	c.set(own.Process.Pid, Own)
	if got, says := Look(t.Context(), config); got != StateRunning || !strings.Contains(says, strconv.Itoa(own.Process.Pid)) {
		t.Errorf("both run: %s, %s", got, says)
	}
	none := 0
	config.Monitors[0].RestartCount = &none
	config.Running = true
	_, events := watching(t, config)
	settled(t, own.Process.Pid)
	if err := own.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	next(t, events, Died) // even though the other process is alive and may at first have looked like the application's
}

// A PID file that another node wrote to the group's own disk names whichever process happens to have that PID here.
func TestStalePIDFileNamesUnrelatedProcess(t *testing.T) {
	app := newApplication(t, "hfmon-stranger")
	stranger := app.start()
	var c claims
	m := cluster.ApplicationMonitor{Name: "p", Type: TypeProcess}
	look := func(dir string) State {
		t.Helper()
		m.PIDFile = filepath.Join(dir, "pid")
		if err := os.WriteFile(m.PIDFile, []byte(strconv.Itoa(stranger.Process.Pid)), 0o600); err != nil {
			t.Fatal(err)
		}
		state, _ := Look(t.Context(), Config{Monitors: []cluster.ApplicationMonitor{m}, Whose: c.whose})
		return state
	}
	disk, err := os.MkdirTemp("/var/tmp", "hfmon-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(disk) })
	memory, err := os.MkdirTemp("/dev/shm", "hfmon-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(memory) })
	for _, x := range []struct {
		claim Claim
		dir   string
		want  State
	}{{Foreign, disk, StateStopped}, {Foreign, memory, StateStopped}, {Older, disk, StateStopped}, {Older, memory, StateRunning},
		{Possible, disk, StateRunning}, {Own, disk, StateRunning}} {
		c.set(stranger.Process.Pid, x.claim)
		if got := look(x.dir); got != x.want {
			t.Errorf("claim %d, file in %s: %s, wanted %s", x.claim, x.dir, got, x.want)
		}
	}
}

// The kernel keeps only 15 characters of a name, and not even those for a script started by a program other than its
// interpreter.
func TestScriptsAreFoundByTheirNames(t *testing.T) {
	dir := t.TempDir()
	long := filepath.Join(dir, "hfmon-my-long-application-server")
	fifo := filepath.Join(dir, "fifo") // it waits without a child
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(long, []byte("#!/bin/sh\nexec 3<>"+fifo+"\nread -r x <&3\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	app := &application{t: t, path: long}
	t.Cleanup(app.killAll)
	cmd := app.start()
	for _, name := range []string{filepath.Base(long), long} {
		got, says := Look(t.Context(), Config{Monitors: []cluster.ApplicationMonitor{processMonitor(name)}})
		if got != StateRunning || !strings.Contains(says, strconv.Itoa(cmd.Process.Pid)) {
			t.Errorf("%s: %s, %s", name, got, says)
		}
	}
	for _, c := range []struct {
		p    process
		name string
		want bool
	}{
		{process{comm: "python3.11", argv0: "/usr/bin/python3.11", args: []string{"-u", "/opt/app/serve.py", "x"}}, "serve.py", true},
		{process{comm: "bash", argv0: "-bash"}, "bash", true},
		{process{comm: "sh", argv0: "/bin/sh", args: []string{"-c", "/opt/app/serve"}}, "serve", false},
		{process{comm: "tail", argv0: "tail", args: []string{"-f", "/opt/app/serve"}}, "serve", false},
	} {
		if got := c.p.is(c.name); got != c.want {
			t.Errorf("%+v is %q: %v", c.p, c.name, got)
		}
	}
}
