package opens

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

const (
	batch = 64 // each event of a read brings a descriptor
	// leaseTaken is how long a process gets to take its lease after it has opened the file.
	leaseTaken = 25 * time.Millisecond
	// Nearly every new program opens this file, so nobody can keep a write lease on it.
	loaderCache = "/etc/ld.so.cache"
)

// overlays listens where the kernel has no handles: on the root of a container. There it opens the file of each event that
// is read, which would break a write lease. So events are left in the queue until their leases would show, and the queue
// is dropped unread as soon as the file system has one.
type overlays struct {
	*listener
	queue, programs queue
	devices         []string // as /proc/locks writes them
}

func (o *overlays) mark(m mtab.Mount) (err error) {
	if o.queue.File == nil {
		if o.queue, err = o.newQueue(0); err != nil {
			return err
		}
		// A short process would have ended before its events are read. This one tells at once whose it is.
		if o.programs, err = o.newQueue(0); err == nil {
			_ = unix.FanotifyMark(o.programs.fd, unix.FAN_MARK_ADD, unix.FAN_OPEN, unix.AT_FDCWD, loaderCache) // not every system has it
		}
	}
	if err = o.queue.markFileSystem(unix.AT_FDCWD, m.Point); err == nil {
		o.devices = append(o.devices, fmt.Sprintf(" %02x:%02x:", m.Major, m.Minor))
	}
	return err
}

func (o *overlays) begin() {
	if len(o.devices) == 0 {
		return
	}
	go func() {
		for buf, ok := make([]byte, batch*headSize), o.programs.File != nil; ok; {
			_, ok = o.read(o.programs, buf, func(int, []byte) string { return "" })
		}
	}()
	go o.run()
}

func (o *overlays) run() {
	defer o.queue.Close()
	buf := make([]byte, batch*headSize)
	for size := o.await(); size > 0; size = o.await() {
		if time.Sleep(leaseTaken); o.hasWriteLease() {
			o.miss(true)
			return
		}
		for size > 0 {
			n, ok := o.read(o.queue, buf[:min(size, len(buf))], func(fd int, _ []byte) string { return pathOf(fd) })
			if !ok {
				return
			} else if size -= n; n < len(buf) { // the kernel may have dropped some, and the next ones would be too young
				break
			}
		}
	}
}

// await returns the size of the events in the queue as soon as there are any, or 0 when it has ended.
func (o *overlays) await() (size int) {
	raw, err := o.queue.SyscallConn()
	if err != nil {
		return 0
	}
	_ = raw.Read(func(fd uintptr) bool { // it fails when the queue is closed
		n, err := unix.IoctlGetUint32(int(fd), unix.TIOCINQ) //nolint:gosec // a descriptor
		size = int(n)
		return size > 0 || err != nil
	})
	return size
}

// hasWriteLease also reports true if that is not known.
func (o *overlays) hasWriteLease() bool {
	locks, err := os.ReadFile("/proc/locks")
	for line := range strings.Lines(string(locks)) {
		if (strings.Contains(line, " LEASE ") || strings.Contains(line, " DELEG ")) && strings.Contains(line, " WRITE ") &&
			slices.ContainsFunc(o.devices, func(device string) bool { return strings.Contains(line, device) }) {
			return true
		}
	}
	return err != nil
}
