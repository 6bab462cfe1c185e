package script_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
	"github.com/holdfast-ha/holdfast/pkg/resource/script"
)

// A boot script had started the application on the standby. After a takeover it got the clients, and wrote their orders
// beneath the mount point.
func TestInstanceBeneathMountPointIsEnded(t *testing.T) {
	w, point, told := newWorld(t, "", nil), t.TempDir(), 0
	w.x = script.New(script.Options{Runner: w.run, Tell: func(executor.Resource, bool, string) { told++ }})
	r := w.server(t, "db")
	programs, seconds := w.x.Programs(r), w.argumentOf(t, r)
	expect(t, w.x.Stop(t.Context(), r), executor.Stopped, "")
	orders, err := os.Create(filepath.Join(point, "orders"))
	must(t, err)
	defer orders.Close()
	start := func(argument, dir string, out *os.File) *exec.Cmd {
		cmd := exec.Command("sleep", argument)
		if cmd.Dir = dir; out != nil {
			cmd.Stdout = out
		}
		must(t, cmd.Start())
		t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
		return cmd
	}
	writes, sits, elsewhere, backup := start(seconds, "/", orders), start(seconds, point, nil), start(seconds, "/", nil), start("999", point, orders)
	bare := func() []string { return []string{point} }
	must(t, w.x.Evict(executor.WithHandover(t.Context()), r, programs, bare))
	must(t, w.x.Evict(t.Context(), r, programs, func() []string { return nil }))
	if told != 0 {
		t.Fatal("an instance was ended that was handed over, or whose disks are mounted")
	}
	must(t, w.x.Evict(t.Context(), r, programs, bare))
	if told != 1 || endedBy(writes) != syscall.SIGTERM || endedBy(sits) != syscall.SIGTERM {
		t.Errorf("the instances in the directory run on, or the history got %d sentences", told)
	}
	if endedBy(elsewhere) != syscall.SIGUSR1 || endedBy(backup) != syscall.SIGUSR1 {
		t.Error("another instance or another program was ended")
	}
}

// If fuser fails, nothing is ended on a guess. But somebody must learn that an instance may write beneath the mount.
func TestInstanceThatCannotBeJudgedIsNamedInTheHistory(t *testing.T) {
	commands, point := t.TempDir(), t.TempDir()
	must(t, os.Symlink("/usr/bin/ps", filepath.Join(commands, "ps"))) // fuser is missing
	host.Use(host.AIX, commands)
	t.Cleanup(func() { host.Use("", "") })
	run, err := executor.NewRunner(executor.RunnerOptions{Dir: t.TempDir(), Node: "n1", CgroupRoot: "none", BootID: "boot"})
	must(t, err)
	t.Cleanup(run.Close)
	var told []string
	w := world{dir: executortest.ScriptDir(t), run: run}
	w.x = script.New(script.Options{Runner: run, Tell: func(_ executor.Resource, _ bool, s string) { told = append(told, s) }})
	r := w.server(t, "db")
	programs, seconds := w.x.Programs(r), w.argumentOf(t, r)
	expect(t, w.x.Stop(t.Context(), r), executor.Stopped, "")
	bare := func() []string { return []string{point} }
	if must(t, w.x.Evict(t.Context(), r, programs, bare)); len(told) != 0 {
		t.Fatalf("no instance runs, but the history got %q", told)
	}
	stray := exec.Command("sleep", seconds)
	stray.Dir = point
	must(t, stray.Start())
	t.Cleanup(func() { _ = stray.Process.Kill(); _ = stray.Wait() })
	must(t, w.x.Evict(t.Context(), r, programs, bare))
	if len(told) != 1 || !strings.Contains(told[0], fmt.Sprint([]int{stray.Process.Pid})) || !strings.Contains(told[0], "fuser") {
		t.Errorf("the history does not name process %d and the cause: %q", stray.Process.Pid, told)
	}
	if endedBy(stray) != syscall.SIGUSR1 {
		t.Error("the instance was ended on a guess")
	}
}

// endedBy ends a process, and tells the signal of an eviction from its own.
func endedBy(cmd *exec.Cmd) syscall.Signal {
	_ = cmd.Process.Signal(syscall.SIGUSR1)
	_ = cmd.Wait()
	status, _ := cmd.ProcessState.Sys().(syscall.WaitStatus)
	return status.Signal()
}

func (w world) argumentOf(t *testing.T, r executor.Resource) string {
	line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", w.instances(r)[0]))
	must(t, err)
	return strings.Split(string(line), "\x00")[1]
}
