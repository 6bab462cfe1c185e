package executor

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// A system is the operating system interface that the runner uses to start processes and find them again. It is chosen
// at run time.
type system interface {
	// start starts the program as the system would start a service, regardless of the daemon's own settings, and in the
	// cgroup if there is one.
	start(ctx context.Context, cmd *exec.Cmd, a *action) error
	// pipe creates a pipe that no child inherits by accident, and returns its read and write ends.
	pipe() ([2]int, error)
	// exit returns a waiter for a child's exit.
	exit(pid int) exit
	// unprotect ensures that the child does not keep the daemon's protection from the out-of-memory killer.
	unprotect(pid int, g *cgroup)
	// cgroups finds a place for the cgroups of actions.
	cgroups(root, instance string) (*cgroups, error)
	// marks reads the markers of all processes that have one.
	marks() ([]markedProcess, error)
	// markOf returns the marker in the environment of a process, or "".
	markOf(pid int) string
	// startTime returns the process's start time, or 0 if it is gone or the system does not report it.
	startTime(pid int) uint64
	// lives reports whether the process with that start time still holds any resources.
	lives(pid int, started uint64) bool
	// space distinguishes a machine's process tables. It returns "" if there is only one.
	space() string
	// boot returns an ID for this boot, for a runner that was given none.
	boot() (string, error)
	// rest returns the minimum pause between two scans of all processes.
	rest(d time.Duration) time.Duration

	// Tracing of processes that have left their cgroup and environment; see trace.go.
	freeSlack(taken func(uint64) bool) (uint64, error)
	slacks() (map[uint64][]int, error)
	slackOf(pid int) uint64
	cgroupOf(pid int) string
	ticks() uint64

	// Recognition of processes that somebody else has started; see reclaim.go.
	// table describes these processes, or all if pids is nil.
	table(pids []int) ([]listed, error)
	// surroundings reads what the system shows of them.
	surroundings(pid int) surroundings
	// abandoned reports whether the parent is a process that adopts orphans.
	abandoned(parent int) bool
	// adopt makes the processes part of the scope, and returns for how many that worked.
	adopt(r *Runner, s Scope, processes []listed) int
	// usersOf lists processes that use a file in or below a directory. It may leave out those that are not among these.
	usersOf(ctx context.Context, dir string, among []int) ([]int, error)
	// usesBeneath reports whether a process uses a file that a mount on the directory hides, as far as the system shows it.
	usesBeneath(pid int, point string) bool

	// inUse reports whether another process may have the file open.
	inUse(path string) bool
	watchWrites(ctx context.Context, dirs []string) (writes, error)
	// sharedWithOthers reports whether the file is known to be open elsewhere too.
	sharedWithOthers(f *os.File) bool
	// ownerOutside reports whether the user cannot be identified from inside this container.
	ownerOutside(uid int) bool
}

// writes waits until something is written in some directories.
type writes interface {
	// wait returns true if something was written since the last call. It returns false on timeout, or if that cannot be
	// determined.
	wait(limit time.Duration) bool
	close()
}

// on returns the system implementation in use.
func on() system {
	if host.OnAIX() {
		return aixSystem{}
	}
	return native
}

func signalGroup(pid int, sig syscall.Signal) error { return syscall.Kill(-pid, sig) }

// Ticks returns the current time in hundredths of a second, on the clock that package monitor uses for process starts.
func Ticks() uint64 { return on().ticks() }

// aixSystem has neither cgroups nor traces: descendants are found by process group and by the marker in their environment, as `ps` shows it. It
// serves on every system but Linux. The commands were run against an emulator, not on AIX.
type aixSystem struct{}

func (aixSystem) start(ctx context.Context, cmd *exec.Cmd, a *action) error {
	return startAtUsualPriority(ctx, cmd, a.c.Keep || a.c.Detached)
}

func (aixSystem) unprotect(int, *cgroup) {}
func (aixSystem) exit(pid int) exit      { return awaitInThread(pid) }

func (aixSystem) pipe() ([2]int, error) {
	var fds [2]int
	syscall.ForkLock.RLock() // block forks until the descriptors are close-on-exec
	defer syscall.ForkLock.RUnlock()
	if err := syscall.Pipe(fds[:]); err != nil {
		return fds, err
	}
	syscall.CloseOnExec(fds[0])
	syscall.CloseOnExec(fds[1])
	return fds, nil
}

func (aixSystem) cgroups(string, string) (*cgroups, error) {
	return nil, errors.New("cgroups exist on Linux only")
}

func (aixSystem) marks() (all []markedProcess, err error) {
	markers, err := host.Environments(context.Background(), markerVariable)
	for pid, marker := range markers {
		all = append(all, markedProcess{pid, marker})
	}
	return all, err
}

func (aixSystem) markOf(pid int) string {
	all, _ := host.Environments(context.Background(), markerVariable)
	return all[pid]
}

func (aixSystem) startTime(int) uint64   { return 0 }
func (aixSystem) lives(int, uint64) bool { return false }
func (aixSystem) space() string          { return "" }

// boot is accurate to the minute, which is enough for an action record: after a second boot in the same minute, a
// search for its processes finds none.
func (aixSystem) boot() (string, error) {
	b, err := host.Here().Boot(context.Background())
	return b.Mark, err
}

// rest enforces a longer pause, because each scan of all processes starts `ps`.
func (aixSystem) rest(d time.Duration) time.Duration { return max(d, 250*time.Millisecond) }

func (aixSystem) freeSlack(func(uint64) bool) (uint64, error) { return 0, ErrNotSupported }
func (aixSystem) slacks() (map[uint64][]int, error)           { return nil, nil }
func (aixSystem) slackOf(int) uint64                          { return 0 }
func (aixSystem) cgroupOf(int) string                         { return "" }

// ticks uses the wall clock, because `ps` reports the seconds since a start, which package monitor subtracts from that
// clock.
func (aixSystem) ticks() uint64 { return uint64(time.Now().Unix()) * 100 } //nolint:gosec // after 1970

func (aixSystem) table(pids []int) ([]listed, error) {
	all, err := host.ProcessesWithParents(context.Background())
	now := time.Now()
	var table []listed
	for _, p := range all {
		if !p.Zombie && len(p.Args) > 0 && (pids == nil || slices.Contains(pids, p.PID)) {
			started := uint64(max(now.Add(-p.Elapsed).Unix(), 0)+1) * 100 //nolint:gosec // rounded up, and not negative
			table = append(table, listed{pid: p.PID, parent: p.Parent, started: started, user: p.User, line: strings.Join(p.Args, "\x00") + "\x00"})
		}
	}
	return table, err
}

func (aixSystem) surroundings(int) surroundings { return surroundings{} }

func (aixSystem) abandoned(parent int) bool { return parent == 1 }

func (aixSystem) adopt(r *Runner, s Scope, processes []listed) int {
	r.adopted.set(scopePath(s), processes)
	pids, _ := r.adopted.living(scopePath(s)) // a process that has just ended shows no marker either
	return len(pids)
}

func (aixSystem) inUse(string) bool { return true }

func (aixSystem) sharedWithOthers(*os.File) bool { return false }

func (aixSystem) watchWrites(context.Context, []string) (writes, error) { return clockOnly{}, nil }

func (aixSystem) ownerOutside(int) bool { return false }

// clockOnly polls every second.
type clockOnly struct{}

func (clockOnly) wait(time.Duration) bool {
	time.Sleep(time.Second)
	return false
}

func (clockOnly) close() {}
