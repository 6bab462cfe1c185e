package monitor

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A system inspects processes that are not children of the daemon. The implementation is chosen at run time.
type system interface {
	// table lists all processes that are not zombies.
	table() ([]process, error)
	// one reads a single process, and returns false if it is not alive.
	one(pid int) (process, bool)
	// awaitDeath returns the first of the processes to exit.
	awaitDeath(ctx context.Context, list []process) (process, error)
	// ofThisBoot reports whether a file was certainly written on this machine since it booted.
	ofThisBoot(path string) bool
	// commLength is where the kernel cuts the names of commands.
	commLength() int
	// scanPause returns the minimum interval between reads of the process table while an application is starting.
	scanPause() time.Duration
}

// on returns the system in use.
func on() system {
	if host.OnAIX() {
		return aixSystem{}
	}
	return native
}

func processTable() ([]process, error)  { return on().table() }
func processOf(pid int) (process, bool) { return on().one(pid) }

func awaitDeath(ctx context.Context, list []process) (process, error) {
	return on().awaitDeath(ctx, list)
}

// aixSystem uses `ps`, as rarely as possible because each call starts a process.
type aixSystem struct{}

const (
	signPause  = 100 * time.Millisecond // between two signs of life that cost nothing
	tableEvery = 5 * time.Second        // `ps` detects zombies and reused PIDs
)

func (aixSystem) commLength() int          { return 32 }
func (aixSystem) scanPause() time.Duration { return 500 * time.Millisecond }

// ofThisBoot always returns false, because /var/run survives a reboot.
func (aixSystem) ofThisBoot(string) bool { return false }

func (aixSystem) table() ([]process, error) { return psTable(context.Background(), 0) }

func (aixSystem) one(pid int) (process, bool) {
	list, err := psTable(context.Background(), pid)
	if err != nil || len(list) == 0 {
		return process{}, false
	}
	return list[0], true
}

func psTable(ctx context.Context, pid int) ([]process, error) {
	all, err := host.Processes(ctx, pid)
	if err != nil {
		return nil, fmt.Errorf("list the processes: %w", err)
	}
	now, uids := time.Now(), map[string]int{}
	var list []process
	for _, h := range all {
		if h.Zombie || len(h.Args) == 0 {
			continue
		}
		uid, known := uids[h.User]
		if !known {
			if uid, err = users.System.ID(ctx, users.User, h.User); err != nil {
				uid = -2 // matches no owner that a monitor can name
			}
			uids[h.User] = uid
		}
		list = append(list, process{pid: h.PID, uid: uid, comm: h.Command, argv0: h.Args[0], args: h.Args[1:min(len(h.Args), 1+keptArgs)],
			started: uint64(max(now.Add(-h.Elapsed).Unix(), 1)) * 100})
	}
	return list, nil
}

// awaitDeath polls with signal 0, which starts no process, and occasionally runs `ps`.
func (aixSystem) awaitDeath(ctx context.Context, list []process) (process, error) {
	asked := time.Now()
	for sleep.For(ctx, signPause) == nil {
		for _, p := range list {
			if syscall.Kill(p.pid, 0) == syscall.ESRCH {
				return p, nil
			}
		}
		if time.Since(asked) < tableEvery {
			continue
		}
		asked = time.Now()
		for _, p := range list {
			now, err := psTable(ctx, p.pid)
			if err == nil && (len(now) == 0 || now[0].started > p.started+200) { // its age is only accurate to a second
				return p, nil
			}
		}
	}
	return process{}, ctx.Err()
}
