package executor

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// startNormally starts the program with normal scheduling even if the daemon runs at a high priority, and in the cgroup from
// its first instruction on.
func startNormally(ctx context.Context, cmd *exec.Cmd, g *cgroup) error {
	if g != nil {
		fd, err := g.open()
		if err != nil {
			return fmt.Errorf("open the action's cgroup: %w", err)
		}
		defer unix.Close(fd)
		cmd.SysProcAttr.UseCgroupFD, cmd.SysProcAttr.CgroupFD = true, fd
	}
	slack := slackFor(cmd.Env)
	setup := func() (func() bool, error) { return normalThread(slack) }
	defer raiseCoreLimit()()
	err := host.StartWith(ctx, cmd, setup)
	// The kernel predates 5.7, or denies access to that cgroup, so rely on the marker.
	if g != nil && (errors.Is(err, unix.ENOSYS) || errors.Is(err, unix.EPERM) || errors.Is(err, unix.E2BIG)) {
		cmd.SysProcAttr.UseCgroupFD = false
		err = host.StartWith(ctx, cmd, setup)
	}
	return err
}

// normalThread is a host.ThreadSetup for the normal policy and umask, which a thread nearly always has already. A change
// of those is not undone, because raising the policy again needs a privilege and could fail.
func normalThread(slack uintptr) (undo func() bool, err error) {
	changed, err := resetScheduling()
	changed = resetUmask() || changed
	// Some of the daemon's threads have a larger timer slack. Set it after the policy, because a real-time thread has no
	// settable slack. An application's start gets its own slack, which identifies its descendants; see trace.go.
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, slack, 0, 0, 0)
	return func() bool {
		if slack != usualTimerSlack { // this thread's next child belongs to another command
			_ = unix.Prctl(unix.PR_SET_TIMERSLACK, usualTimerSlack, 0, 0, 0) // no thread refuses it
		}
		return !changed
	}, err
}

// usualTimerSlack is the kernel's default, in nanoseconds.
const usualTimerSlack = 50000

// resetScheduling gives the calling thread the normal policy, and reports whether that changed anything.
func resetScheduling() (bool, error) {
	attr, err := unix.SchedGetAttr(0, 0)
	if err != nil {
		return false, fmt.Errorf("read the scheduling policy: %w", err)
	}
	if attr.Policy == unix.SCHED_NORMAL {
		return false, nil
	}
	normal := &unix.SchedAttr{Size: unix.SizeofSchedAttr, Policy: unix.SCHED_NORMAL}
	if err := unix.SchedSetAttr(0, normal, 0); err != nil {
		return false, fmt.Errorf("set the scheduling policy back to normal: %w", err)
	}
	return true, nil
}

// resetOOMScore removes the daemon's protection from the out-of-memory killer from the child, and from anything that
// the child has already forked.
func resetOOMScore(pid int, g *cgroup) {
	own := ownOOMScore()
	var buf [16]byte
	if own == nil {
		return
	}
	if n, err := unix.Pread(int(own.Fd()), buf[:], 0); err != nil || string(bytes.TrimSpace(buf[:n])) == "0" {
		return
	}
	unprotectProcess(pid)
	if g == nil {
		return
	}
	if now := strings.TrimSpace(g.read("cgroup.procs")); now != "" && now != strconv.Itoa(pid) {
		pids, _ := cgroupProcesses(g.dir)
		for _, p := range pids {
			unprotectProcess(p)
		}
	}
}

var ownOOMScore = sync.OnceValue(func() *os.File {
	f, err := os.Open("/proc/self/oom_score_adj")
	if err != nil {
		return nil
	}
	return f
})

// unprotectProcess avoids package os, whose per-file overhead is not worth it here.
func unprotectProcess(pid int) {
	if fd, err := unix.Open("/proc/"+strconv.Itoa(pid)+"/oom_score_adj", unix.O_WRONLY|unix.O_CLOEXEC, 0); err == nil {
		_, _ = unix.Write(fd, []byte("0"))
		_ = unix.Close(fd)
	}
}

// Processes lists the PIDs of the visible processes, as named in /proc.
func Processes() ([]string, error) {
	pids, err := proc.System.PIDs()
	names := make([]string, len(pids))
	for i, pid := range pids {
		names[i] = strconv.Itoa(pid)
	}
	return names, err
}

// marks reads the markers of all processes.
func marks() (all []markedProcess, err error) {
	pids, err := proc.System.PIDs()
	for _, pid := range pids {
		if marker := markOf(pid); marker != "" {
			all = append(all, markedProcess{pid, marker})
		}
	}
	return all, err
}

// environment returns a process's initial environment, which is empty if the process is gone or was given none. During
// an exec the process shows no environment, for a few instructions or, on a busy machine, tens of milliseconds. It
// would then seem unowned, and a running application would seem stopped. So the read is retried for up to half a
// second.
func environment(pid int) string {
	none := 0
	for try := range 12 {
		if env, ok := proc.System.Environment(pid); !ok || env != "" {
			return env
		}
		may, empty := executes(pid)
		if empty { // it also briefly looks like this during an exec
			none++
		}
		if !may || none > 4 {
			return ""
		}
		if try >= 2 {
			_ = sleep.For(context.Background(), time.Millisecond<<(try-2))
		}
	}
	return ""
}

// executes reports in may whether a process could have an environment that it did not show, because an exec is in
// progress or has happened since. empty reports whether its current environment is empty.
func executes(pid int) (may, empty bool) {
	s := proc.System.Stat(pid)
	return s.Alive && !s.KernelThread, s.EmptyEnvironment
}

// startTime returns the process's start time in ticks since boot, or 0 if it is gone.
func startTime(pid int) uint64 { return proc.System.Stat(pid).Started }

// lives reports whether the process with that start time still holds any resources.
func lives(pid int, started uint64) bool {
	s := proc.System.Stat(pid)
	return s.Alive && s.Started != 0 && s.Started == started
}

func pidNamespace() string {
	ns, _ := os.Readlink("/proc/self/ns/pid")
	return ns
}

// bootID returns the kernel's boot ID combined with the PID namespace, so that a container restart counts as a new
// boot.
func bootID() (string, error) {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return "", err
	}
	return strings.TrimSpace(string(id)) + "/" + pidNamespace(), nil
}
