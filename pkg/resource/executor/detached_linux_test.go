package executor_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

func withAndWithoutCgroups(t *testing.T, test func(t *testing.T, r *executor.Runner, dir string)) {
	for name, root := range map[string]string{"cgroup": "", "marker": "none"} {
		t.Run(name, func(t *testing.T) { test(t, executortest.Runner(t, root), executortest.ScriptDir(t)) })
	}
}

func checkCommand(path string, args ...string) executor.Command {
	return executor.Command{Scope: executor.Scope{Kind: "condition", Name: "c"}, Op: "monitor", Path: path, Args: args,
		Unrecorded: true, Timeout: time.Minute}
}

// leftProcess returns the process whose id is in a file, and ends it after the test.
func leftProcess(t *testing.T, file string) int {
	t.Helper()
	text, _ := os.ReadFile(file)
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = syscall.Kill(pid, syscall.SIGKILL) })
	return pid
}

func TestWhatADetachedCommandStartsLivesOnAndCanWrite(t *testing.T) {
	withAndWithoutCgroups(t, func(t *testing.T, r *executor.Runner, dir string) {
		// When it is told to, the service writes more than a pipe holds.
		c := checkCommand(executortest.Script(t, dir, "check", `cd "$1"; mkfifo told written
			(read x <told; head -c 2000000 /dev/zero; echo $? >written; exec sleep 1000) &
			echo $! >pid; echo "not yet, with $PATH"; exit 3`), dir)
		c.Detached = true
		out := r.Run(t.Context(), c)
		pid := leftProcess(t, filepath.Join(dir, "pid"))
		if out.Exit != 3 || !strings.Contains(out.Output, "not yet, with /usr/local/sbin:") {
			t.Fatalf("%+v", out)
		}
		if _, err := r.Recover(t.Context()); err != nil || !proc.System.Stat(pid).Alive || r.OwnerOf(executor.Scope{Name: "app"}, pid) != executor.Nobody {
			t.Fatalf("after a restart of the daemon: %v, %+v", err, proc.System.Stat(pid))
		}
		if out := r.Run(t.Context(), checkCommand("/bin/sh", "-c", `cd "$0"; echo >told; cat written`, dir)); out.Output != "0\n" {
			t.Errorf("the service could not write: %+v", out)
		}
	})
}

func TestEndOfADetachedCommandSparesItsDaemons(t *testing.T) {
	withAndWithoutCgroups(t, func(t *testing.T, r *executor.Runner, dir string) {
		ready := filepath.Join(dir, "ready")
		if err := syscall.Mkfifo(ready, 0o600); err != nil {
			t.Fatal(err)
		}
		c := checkCommand(executortest.Script(t, dir, "check", `cd "$1"; trap 'echo got TERM; exit 1' TERM
			setsid sh -c 'echo $$ >daemon; echo >ready; exec sleep 1000' & wait`), dir)
		c.Detached, c.KillSignal, c.KillGrace = true, int(syscall.SIGTERM), time.Minute
		ctx, cancel := context.WithCancel(t.Context())
		go func() { _, _ = os.ReadFile(ready); cancel() }()
		out := r.Run(ctx, c)
		if pid := leftProcess(t, filepath.Join(dir, "daemon")); out.Err == nil || out.Output != "got TERM\n" || !proc.System.Stat(pid).Alive {
			t.Errorf("%+v, and the daemon is %+v", out, proc.System.Stat(pid))
		}
	})
}

func TestLeftoversAreReported(t *testing.T) {
	withAndWithoutCgroups(t, func(t *testing.T, r *executor.Runner, _ string) {
		for line, want := range map[string]bool{"sleep 1000 &": true, "setsid sleep 1000 &": true, "sleep 0 & wait": false} {
			c := checkCommand("/bin/sh", "-c", line)
			c.FindLeftovers = true
			if out := r.Run(t.Context(), c); out.Err != nil || out.Leftovers != want {
				t.Errorf("%s: %+v", line, out)
			}
		}
	})
}

func TestDetachedCommandIsCheckedBehindItsWrapper(t *testing.T) {
	r, dir := executortest.Runner(t, "none"), executortest.ScriptDir(t)
	open, headless := executortest.Script(t, dir, "open", "exit 0"), filepath.Join(dir, "headless")
	if err := errors.Join(os.Chmod(open, 0o777), os.WriteFile(headless, []byte("exit 0\n"), 0o755)); err != nil {
		t.Fatal(err)
	}
	byNode := func(node string) string { return `case "$HOLDFAST_NODE" in ` + node + ") exec " + open + ";; esac" }
	for _, c := range []struct {
		command []string
		refused bool
	}{
		{[]string{"/usr/bin/env", open}, true},
		{[]string{"/bin/sh", open}, true},
		{[]string{"/bin/sh", "-c", "! " + open}, true},
		{[]string{"/bin/sh", "-c", byNode("n1")}, true},
		{[]string{"/bin/sh", "-c", byNode("n2")}, false},
		{[]string{"/bin/sh", "-c", "test -e " + open + " || " + dir + "/missing"}, false},
		{[]string{headless}, false},
	} {
		command := checkCommand(c.command[0], c.command[1:]...)
		command.Detached = true
		if out := r.Run(t.Context(), command); errors.Is(out.Err, executor.ErrUnsafe) != c.refused || !c.refused && out.Err != nil {
			t.Errorf("%q: %v", c.command, out.Err)
		}
	}
}
