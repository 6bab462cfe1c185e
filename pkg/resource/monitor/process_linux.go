package monitor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

var native system = linuxSystem{}

// linuxSystem reads /proc and tracks processes with pidfds.
type linuxSystem struct{}

func (linuxSystem) commLength() int { return 15 }

// scanPause is short because, after startup, the table is read only when a process exits.
func (linuxSystem) scanPause() time.Duration { return 20 * time.Millisecond }

func (s linuxSystem) table() ([]process, error) {
	pids, err := s.pids()
	var out []process
	for _, pid := range pids {
		if p, ok := processOf(pid); ok {
			out = append(out, p)
		}
	}
	return out, err
}

func (linuxSystem) pids() ([]int, error) { return proc.System.PIDs() }

func (linuxSystem) one(pid int) (process, bool) {
	stat := proc.System.Stat(pid)
	if !stat.Alive {
		return process{}, false
	}
	args := strings.SplitN(strings.TrimSuffix(proc.System.CommandLine(pid), "\x00"), "\x00", keptArgs+2)
	p := process{pid: pid, comm: strings.Clone(stat.Command), started: stat.Started, uid: -1, argv0: args[0], args: args[1:min(len(args), keptArgs+1)]}
	var st unix.Stat_t
	if unix.Stat(proc.System.Path(pid, ""), &st) == nil {
		p.uid = int(st.Uid)
	}
	return p, true
}

// ofThisBoot reports whether the file is on a memory file system, such as /run.
func (linuxSystem) ofThisBoot(path string) bool {
	var st unix.Statfs_t
	return unix.Statfs(path, &st) == nil && (st.Type == unix.TMPFS_MAGIC || st.Type == unix.RAMFS_MAGIC)
}

// awaitDeath notices a death within about a millisecond, because each process is tracked with a pidfd.
func (linuxSystem) awaitDeath(ctx context.Context, list []process) (process, error) {
	ctx, cancel := context.WithCancel(ctx)
	dead := make(chan process, len(list))
	ended := make(chan struct{}, len(list))
	var files []*os.File
	defer func() {
		cancel()
		for _, f := range files { // wakes the goroutines
			_ = f.Close()
		}
		for range files {
			<-ended
		}
	}()
	for _, p := range list {
		f, err := openPIDFD(p)
		switch {
		case errors.Is(err, unix.ESRCH):
			return p, nil
		case errors.Is(err, unix.ENOSYS):
			return pollDeath(ctx, list)
		case err != nil:
			return p, fmt.Errorf("watch process %d: %w", p.pid, err)
		}
		files = append(files, f)
		go func() {
			if readable(f) {
				dead <- p
			}
			ended <- struct{}{}
		}()
	}
	select {
	case p := <-dead:
		return p, nil
	case <-ctx.Done():
		return process{}, ctx.Err()
	}
}

// openPIDFD opens a pidfd for the process, making sure that its PID has not been reused in the meantime.
func openPIDFD(p process) (*os.File, error) {
	fd, err := unix.PidfdOpen(p.pid, unix.PIDFD_NONBLOCK)
	if errors.Is(err, unix.EINVAL) { // before Linux 5.10
		if fd, err = unix.PidfdOpen(p.pid, 0); err == nil {
			err = unix.SetNonblock(fd, true)
		}
	}
	if err != nil {
		return nil, err
	}
	f := os.NewFile(uintptr(fd), "pidfd")
	if now, ok := processOf(p.pid); !ok || now.started != p.started {
		_ = f.Close()
		return nil, unix.ESRCH
	}
	return f, nil
}

// readable waits in the runtime's poller until the pidfd reports that its process has exited. It returns false if the
// pidfd was closed.
func readable(f *os.File) bool {
	conn, err := f.SyscallConn()
	if err != nil {
		return false
	}
	ended := false
	err = conn.Read(func(fd uintptr) bool {
		list := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
		n, err := unix.Poll(list, 0)
		ended = err == nil && n == 1 && list[0].Revents&unix.POLLIN != 0
		return ended
	})
	return err == nil && ended
}

// pollDeath is the fallback for kernels without pidfds.
func pollDeath(ctx context.Context, list []process) (process, error) {
	for sleep.For(ctx, 100*time.Millisecond) == nil {
		for _, p := range list {
			if now, ok := processOf(p.pid); !ok || now.started != p.started {
				return p, nil
			}
		}
	}
	return process{}, ctx.Err()
}
