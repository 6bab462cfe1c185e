package opens

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/executor/linux/mtab"
	"github.com/holdfast-ha/holdfast/pkg/internal/proc"
)

const (
	eventSize = 24 // struct fanotify_event_metadata
	batch     = 64 // each event of a read brings a descriptor
	// maxEvents bounds the work on a machine that opens files without a pause, as during a backup.
	maxEvents = 500_000
)

// listen marks whole file systems, because a unit may have a mount namespace of its own. It marks only those of the
// system: an event holds its file open, and would keep a group's file system from being unmounted. The kernel sends events
// with descriptors only for regular files and directories, so no named pipe or device is opened.
func listen(add func(event)) (stop func(), err error) {
	mounts, err := mtab.Read("self")
	if err != nil {
		return nil, err
	}
	fd, err := unix.FanotifyInit(unix.FAN_CLASS_NOTIF|unix.FAN_CLOEXEC|unix.FAN_NONBLOCK, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC|unix.O_NOATIME)
	if err != nil {
		return nil, fmt.Errorf("fanotify: %w", err)
	}
	events := os.NewFile(uintptr(fd), "fanotify") //nolint:gosec // a descriptor
	for _, m := range mounts {
		if !m.OfSystem() {
			continue
		}
		err := unix.FanotifyMark(fd, unix.FAN_MARK_ADD|unix.FAN_MARK_FILESYSTEM, unix.FAN_OPEN|unix.FAN_CLOSE_WRITE|unix.FAN_ONDIR, unix.AT_FDCWD, m.Point)
		if err != nil && m.Point == "/" {
			go events.Close()
			return nil, fmt.Errorf("fanotify: %w", err)
		}
	}
	go read(events, add)
	return func() { _ = events.Close() }, nil
}

func read(events *os.File, add func(event)) {
	defer events.Close()
	self, buf := os.Getpid(), make([]byte, batch*eventSize)
	var fd int
	var e event
	e.process = func() Process { return processOf(e.pid) }
	e.path = func() string {
		path, _ := os.Readlink("/proc/self/fd/" + strconv.Itoa(fd)) // one that is too long is left out
		return strings.TrimSuffix(path, " (deleted)")
	}
	for count := 0; count < maxEvents; count++ {
		n, err := events.Read(buf)
		if errors.Is(err, os.ErrClosed) {
			return
		}
		for b := buf[:n]; len(b) >= eventSize; b, count = b[eventSize:], count+1 { // after another error, one event is lost
			fd, e.pid = int(int32(binary.NativeEndian.Uint32(b[16:]))), int(binary.NativeEndian.Uint32(b[20:])) //nolint:gosec // the kernel's int
			if fd < 0 {
				continue
			}
			if e.written = binary.NativeEndian.Uint64(b[8:])&unix.FAN_CLOSE_WRITE != 0; e.pid != self && e.pid > 1 {
				add(e)
			}
			_ = unix.Close(fd)
		}
	}
}

// processOf reads the cgroups last, so that a process that ends in between counts as ended.
func processOf(pid int) (p Process) {
	text, _ := os.ReadFile(proc.System.Path(pid, "timerslack_ns")) // an old kernel does not show it
	p.Slack, _ = strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64)
	p.Cgroups = proc.System.Cgroups(pid)
	return p
}
