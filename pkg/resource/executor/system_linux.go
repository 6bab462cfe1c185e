package executor

import (
	"context"
	"os"
	"os/exec"
	"time"

	"golang.org/x/sys/unix"
)

// linuxSystem is Linux, with cgroups where they can be written, and /proc.
type linuxSystem struct{}

var native system = linuxSystem{}

func (linuxSystem) start(ctx context.Context, cmd *exec.Cmd, a *action) error {
	return startNormally(ctx, cmd, a.cgroup)
}

func (linuxSystem) exit(pid int) exit            { return awaitExit(pid) }
func (linuxSystem) unprotect(pid int, g *cgroup) { resetOOMScore(pid, g) }

func (linuxSystem) pipe() (fds [2]int, err error) {
	err = unix.Pipe2(fds[:], unix.O_CLOEXEC)
	return fds, err
}

func (linuxSystem) cgroups(root, instance string) (*cgroups, error) {
	return openCgroups(root, instance)
}
func (linuxSystem) marks() ([]markedProcess, error)                   { return marks() }
func (linuxSystem) markOf(pid int) string                             { return markOf(pid) }
func (linuxSystem) startTime(pid int) uint64                          { return startTime(pid) }
func (linuxSystem) lives(pid int, started uint64) bool                { return lives(pid, started) }
func (linuxSystem) space() string                                     { return pidNamespace() }
func (linuxSystem) boot() (string, error)                             { return bootID() }
func (linuxSystem) rest(d time.Duration) time.Duration                { return d }
func (linuxSystem) freeSlack(taken func(uint64) bool) (uint64, error) { return freeSlack(taken) }
func (linuxSystem) slacks() (map[uint64][]int, error)                 { return slacks() }
func (linuxSystem) slackOf(pid int) uint64                            { return slackOf(pid) }
func (linuxSystem) cgroupOf(pid int) string                           { return cgroupOf(pid) }
func (linuxSystem) ticks() uint64                                     { return ticksSinceBoot() }
func (linuxSystem) inUse(path string) bool                            { return inUse(path) }
func (linuxSystem) sharedWithOthers(f *os.File) bool                  { return sharedWithOthers(f) }
func (linuxSystem) ownerOutside(uid int) bool                         { return ownerOutside(uid) }

func (linuxSystem) watchWrites(ctx context.Context, dirs []string) (writes, error) {
	return watchWrites(ctx, dirs)
}
