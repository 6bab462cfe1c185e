package executor

import (
	"context"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// exitFile is a pidfd that the Go runtime polls along with all connections. A waiting thread would tie up one of the
// runtime's processors for some milliseconds, and hundreds of monitors run every second.
type exitFile struct {
	pid  int
	file *os.File
	conn syscall.RawConn
}

func awaitExit(pid int) exit {
	fd, err := unix.PidfdOpen(pid, unix.PIDFD_NONBLOCK)
	if err != nil { // a kernel before 5.10
		return awaitInThread(pid)
	}
	e := &exitFile{pid: pid, file: os.NewFile(uintptr(fd), "pidfd")}
	if e.conn, err = e.file.SyscallConn(); err == nil {
		err = e.file.SetReadDeadline(time.Time{})
	}
	if err != nil { // it cannot be watched
		_ = e.file.Close()
		return awaitInThread(pid)
	}
	return e
}

func (e *exitFile) within(ctx context.Context, limit time.Duration) bool {
	var until time.Time
	if limit > 0 {
		until = time.Now().Add(limit)
	}
	defer context.AfterFunc(ctx, func() { _ = e.file.SetReadDeadline(time.Unix(1, 0)) })()
	for {
		_ = e.file.SetReadDeadline(until)
		if ctx.Err() != nil {
			return hasEnded(e.pid)
		}
		err := e.conn.Read(func(uintptr) bool { return hasEnded(e.pid) })
		switch {
		case err == nil:
			return true
		case !os.IsTimeout(err):
			return awaitInThread(e.pid).within(ctx, limit)
		case ctx.Err() != nil, limit > 0 && !time.Now().Before(until):
			return hasEnded(e.pid) // it may have exited just at the timeout
		} // otherwise the deadline belonged to an earlier context
	}
}

func (e *exitFile) close() { _ = e.file.Close() }

// hasEnded reports whether the child has exited, without reaping it.
func hasEnded(pid int) bool {
	var info unix.Siginfo
	err := unix.Waitid(unix.P_PID, pid, &info, unix.WEXITED|unix.WNOWAIT|unix.WNOHANG, nil)
	return err == nil && info.Signo != 0 || err == unix.ECHILD
}
