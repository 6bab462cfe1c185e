package opens

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/executor/linux/mtab"
	"github.com/holdfast-ha/holdfast/pkg/internal/proc"
)

const (
	eventSize = 24 // struct fanotify_event_metadata
	batch     = 64 // each event of a read brings a descriptor
	// maxEvents bounds the work on a machine that opens files without a pause, as during a backup.
	maxEvents = 100_000
	// A process enters its cgroup after the fork, so an answer is not kept for long.
	cgroupKept = 2 * time.Millisecond
)

// listen marks whole file systems, because a unit may have a mount namespace of its own. It marks only those of the
// system: an event holds its file open, and would keep a group's file system from being unmounted. The kernel sends events
// with descriptors only for regular files and directories, so no named pipe or device is opened.
func listen(add func(cgroups, path string, written bool), wanted func(cgroups string) bool) (stop func(), err error) {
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
	go read(events, add, wanted)
	return func() { _ = events.Close() }, nil
}

type process struct {
	cgroups string
	wanted  bool
	read    time.Time
}

func read(events *os.File, add func(cgroups, path string, written bool), wanted func(cgroups string) bool) {
	defer events.Close()
	known, self := map[int]process{}, os.Getpid()
	buf := make([]byte, batch*eventSize)
	for count := 0; count < maxEvents; count++ {
		n, err := events.Read(buf)
		if errors.Is(err, os.ErrClosed) {
			return
		}
		for b := buf[:n]; len(b) >= eventSize; b, count = b[eventSize:], count+1 { // after another error, one event is lost
			fd, pid := int(int32(binary.NativeEndian.Uint32(b[16:]))), int(binary.NativeEndian.Uint32(b[20:])) //nolint:gosec // the kernel's int
			if fd < 0 {
				continue
			}
			p := known[pid]
			if !p.wanted && pid != self && pid > 1 && time.Since(p.read) > cgroupKept {
				p = process{cgroups: proc.System.Cgroups(pid), read: time.Now()}
				p.wanted = wanted(p.cgroups)
				known[pid] = p
			}
			if p.wanted {
				if path, err := os.Readlink("/proc/self/fd/" + strconv.Itoa(fd)); err == nil {
					add(p.cgroups, strings.TrimSuffix(path, " (deleted)"), binary.NativeEndian.Uint64(b[8:])&unix.FAN_CLOSE_WRITE != 0)
				}
			}
			_ = unix.Close(fd)
		}
	}
}
