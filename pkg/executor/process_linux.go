package executor

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/host"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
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
	// A child inherits policy and nice value of the thread that forks. Nearly always that thread has what a child is to have.
	runtime.LockOSThread()
	if normal() {
		defer runtime.UnlockOSThread()
		return fork(ctx, cmd, g)
	}
	runtime.UnlockOSThread()
	// Else a thread is set back first; raising it again would need a privilege and could fail, so it ends with its goroutine, which stays
	// locked to it (the main thread, if it is that one, is parked for ever instead). The runtime makes new threads from one that is never
	// changed.
	started := make(chan error)
	go func() {
		runtime.LockOSThread()
		changed, err := resetScheduling()
		changed = resetUmask() || changed
		if err == nil {
			err = fork(ctx, cmd, g)
		}
		if !changed {
			runtime.UnlockOSThread()
		}
		started <- err
	}()
	return <-started
}

// fork starts the program from the calling thread, whose policy and umask are those that a child is to have.
func fork(ctx context.Context, cmd *exec.Cmd, g *cgroup) error {
	// The daemon lets timers of some of its threads be late; a child inherits the forking thread's slack. This comes after
	// the policy, because a real-time thread has no slack that could be set.
	// An application's start has one of its own, by which its descendants are known: see trace.go.
	slack := slackFor(cmd.Env)
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, slack, 0, 0, 0)
	if slack != usualTimerSlack { // the next child of this thread belongs to somebody else
		defer unix.Prctl(unix.PR_SET_TIMERSLACK, usualTimerSlack, 0, 0, 0) //nolint:errcheck // no thread refuses it
	}
	defer raiseCoreLimit()()
	err := host.Start(ctx, cmd)
	// A kernel before 5.7, or one that does not let us into that cgroup: the marker has to do.
	if g != nil && (errors.Is(err, unix.ENOSYS) || errors.Is(err, unix.EPERM) || errors.Is(err, unix.E2BIG)) {
		cmd.SysProcAttr.UseCgroupFD = false
		err = host.Start(ctx, cmd)
	}
	return err
}

// normal reports whether a child that the calling thread forks gets the normal policy, nice value and umask.
func normal() bool {
	attr, err := unix.SchedGetAttr(0, 0)
	return err == nil && attr.Policy == unix.SCHED_NORMAL && attr.Nice >= 0 && ownUmask() == usualUmask
}

// usualTimerSlack is the kernel's own, in nanoseconds.
const usualTimerSlack = 50000

// resetScheduling gives the calling thread the normal policy and nice value, and reports whether that changed anything.
func resetScheduling() (bool, error) {
	attr, err := unix.SchedGetAttr(0, 0)
	if err != nil {
		return false, fmt.Errorf("read the scheduling policy: %w", err)
	}
	if attr.Policy == unix.SCHED_NORMAL && attr.Nice >= 0 {
		return false, nil
	}
	normal := &unix.SchedAttr{Size: unix.SizeofSchedAttr, Policy: unix.SCHED_NORMAL}
	if err := unix.SchedSetAttr(0, normal, 0); err != nil {
		return false, fmt.Errorf("set the scheduling policy back to normal: %w", err)
	}
	return true, nil
}

// resetOOMScore takes the daemon's protection from the out-of-memory killer off the child. What the child has forked in the
// meantime is treated too.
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

// unprotectProcess does without package os, which looks at each file more closely than this one is worth.
func unprotectProcess(pid int) {
	if fd, err := unix.Open("/proc/"+strconv.Itoa(pid)+"/oom_score_adj", unix.O_WRONLY|unix.O_CLOEXEC, 0); err == nil {
		_, _ = unix.Write(fd, []byte("0"))
		_ = unix.Close(fd)
	}
}

// Processes lists the numbers of the processes that this one can see, as the names that they have below /proc.
func Processes() ([]string, error) {
	dir, err := os.Open("/proc")
	if err != nil {
		return nil, fmt.Errorf("read the process table: %w", err)
	}
	defer dir.Close()
	names, err := dir.Readdirnames(-1)
	if err != nil {
		return nil, fmt.Errorf("read the process table: %w", err)
	}
	return slices.DeleteFunc(names, func(n string) bool { _, err := strconv.Atoi(n); return err != nil }), nil
}

// marked lists the processes whose environment names an action with that prefix, and with that part in the rest. A process that is just
// ending has no environment any more and is not listed.
func marked(prefix, part string) ([]int, error) {
	names, err := Processes()
	if err != nil {
		return nil, err
	}
	want := []byte(markerVariable + "=" + prefix)
	var out []int
	for _, name := range names {
		pid, err := strconv.Atoi(name)
		if err != nil || pid == os.Getpid() {
			continue
		}
		if hasVariable(environment(pid), want, []byte(part)) {
			out = append(out, pid)
		}
	}
	return out, nil
}

// environment is what a process was executed with; empty when it is gone, or was given none. While the kernel executes a program the
// process shows no environment, for the time of a few instructions, or of some tens of milliseconds on a busy machine: it would be taken
// for nobody's, and what an application left running for stopped. So it is looked at again, for up to half a second.
func environment(pid int) []byte {
	none := 0
	for try := range 12 {
		env, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
		if err != nil || len(env) > 0 {
			return env
		}
		may, empty := executes(pid)
		if empty { // so it looks in the middle of an execution too, for a moment
			none++
		}
		if !may || none > 4 {
			return nil
		}
		if try >= 2 {
			_ = sleep.For(context.Background(), time.Millisecond<<(try-2))
		}
	}
	return nil
}

// executes reports whether a process may have an environment that it did not show, because the kernel executes a program there just now,
// or has done so since; empty, that what it has now is none. The fields are those of proc(5), less 3: 9 flags, 27 where
// the code ends, 50 and 51 where the environment begins and ends. The kernel sets 27 only after it has set 51.
func executes(pid int) (may, empty bool) {
	const kernelThread = 0x00200000 // PF_KTHREAD of the kernel's include/linux/sched.h
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return false, false
	}
	f := strings.Fields(string(data[bytes.LastIndexByte(data, ')')+1:]))
	if len(f) < 49 || f[0] == "Z" || f[0] == "X" {
		return false, false
	}
	if flags, err := strconv.ParseUint(f[6], 10, 64); err != nil || flags&kernelThread != 0 {
		return false, false
	}
	return true, f[47] == f[48] && f[48] != "0" && f[24] != "0"
}

// hasVariable reports whether one of the environment's variables begins with want and has part in its rest.
func hasVariable(env, want, part []byte) bool {
	for len(env) > 0 {
		var v []byte
		v, env, _ = bytes.Cut(env, []byte{0})
		if rest, ok := bytes.CutPrefix(v, want); ok && bytes.Contains(rest, part) {
			return true
		}
	}
	return false
}

// startTime is when the process started, in ticks since boot, or 0 when it is gone.
func startTime(pid int) uint64 {
	_, t := stat(pid)
	return t
}

// lives reports whether the process that started then still holds anything: neither gone nor waiting for its parent's look. One that
// is ending lives, it may have files open.
func lives(pid int, started uint64) bool {
	state, t := stat(pid)
	return t != 0 && t == started && state != "Z" && state != "X"
}

// stat is a process's state and when it started; both are empty when it is gone.
func stat(pid int) (state string, started uint64) {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return "", 0
	}
	// The command name may hold blanks and parentheses; what follows its last parenthesis does not.
	f := strings.Fields(string(data[bytes.LastIndexByte(data, ')')+1:]))
	if len(f) < 20 {
		return "", 0
	}
	started, _ = strconv.ParseUint(f[19], 10, 64)
	return f[0], started
}

func pidNamespace() string {
	ns, _ := os.Readlink("/proc/self/ns/pid")
	return ns
}

// bootID is the kernel's, with the PID namespace: a container's restart is a boot of its own.
func bootID() (string, error) {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return "", err
	}
	return strings.TrimSpace(string(id)) + "/" + pidNamespace(), nil
}
