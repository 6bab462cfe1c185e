package executor

import (
	"context"
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// inUse reports whether another process may have the file open. The kernel grants a write lease only on a file that
// nobody else has open (fcntl(2), F_SETLEASE). If it refuses for another reason, the file counts as in use.
func inUse(path string) bool {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return !errors.Is(err, os.ErrNotExist)
	}
	defer f.Close()
	if _, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_WRLCK); err != nil {
		return true
	}
	_, _ = unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_UNLCK) // closing releases it too
	return false
}

// sharedWithOthers is like inUse for an open file, but is true only if the kernel says so.
func sharedWithOthers(f *os.File) bool {
	_, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_WRLCK)
	if err == nil {
		_, _ = unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_UNLCK)
	}
	return errors.Is(err, unix.EAGAIN)
}

// writeWatch waits until something is written in some directories (inotify(7)). It keeps no file open, so that the file system can be
// unmounted.
type writeWatch struct {
	fd, end int // end becomes readable when the context is done
	forget  func() bool
}

func watchWrites(ctx context.Context, dirs []string) (*writeWatch, error) {
	w := &writeWatch{fd: -1, end: -1, forget: func() bool { return true }}
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return w, err
	}
	var errs []error
	for _, dir := range dirs {
		_, err := unix.InotifyAddWatch(fd, dir, unix.IN_MODIFY|unix.IN_CREATE|unix.IN_MOVE|unix.IN_DELETE|unix.IN_MOVE_SELF|unix.IN_ONLYDIR)
		if !errors.Is(err, unix.ENOENT) { // an old directory may no longer exist
			errs = append(errs, err)
		}
	}
	end, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err := errors.Join(append(errs, err)...); err != nil {
		_ = unix.Close(fd)
		return w, err
	}
	w.fd, w.end = fd, end
	w.forget = context.AfterFunc(ctx, func() { _, _ = unix.Write(end, []byte{1, 0, 0, 0, 0, 0, 0, 0}) })
	return w, nil
}

// wait returns true if something was written since the last call. It returns false on timeout, or when the context is
// done.
func (w *writeWatch) wait(limit time.Duration) bool {
	if w.fd < 0 {
		time.Sleep(time.Second)
		return false
	}
	fds := []unix.PollFd{{Fd: int32(w.fd), Events: unix.POLLIN}, {Fd: int32(w.end), Events: unix.POLLIN}}
	if n, err := unix.Poll(fds, int(limit.Milliseconds())); err != nil || n == 0 || fds[0].Revents == 0 {
		return false
	}
	var buf [64 << 10]byte
	_, _ = unix.Read(w.fd, buf[:]) // the event does not matter, because all files are checked
	return true
}

func (w *writeWatch) close() {
	if w.fd >= 0 && w.forget() {
		_ = unix.Close(w.end)
	}
	if w.fd >= 0 {
		_ = unix.Close(w.fd)
	}
}
