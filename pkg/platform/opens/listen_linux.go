package opens

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
)

const (
	headSize = 24 // struct fanotify_event_metadata
	wanted   = unix.FAN_OPEN | unix.FAN_CLOSE_WRITE | unix.FAN_ONDIR
)

// maxEvents bounds the work on a machine that opens files without a pause, as during a backup. Tests lower it.
var maxEvents int64 = 500_000

// A listener has one or more queues of fanotify, each with a goroutine.
type listener struct {
	add    func(event)
	missed func(forGood bool)
	queues []*os.File
	events atomic.Int64
	ended  atomic.Bool
}

// listen marks whole file systems, because a unit may have a mount namespace of its own. It marks only those of the
// system, so that it never keeps a group's file system busy. whole is false if it must leave one of them out.
func listen(add func(event), missed func(forGood bool)) (stop func(), whole bool, err error) {
	mounts, err := mtab.Read("self")
	if err != nil {
		return nil, false, err
	}
	l := &listener{add: add, missed: missed}
	named, overlaid := handles{listener: l}, overlays{listener: l}
	whole = true
	for _, m := range mounts {
		if !m.OfSystem() {
			continue
		}
		err := named.mark(m)
		if err != nil && m.Type == "overlay" {
			err = overlaid.mark(m)
		}
		if err != nil && m.Point == "/" {
			go l.stop()
			return nil, false, fmt.Errorf("fanotify: %w", err)
		}
		whole = whole && (err == nil || m.Type == "tmpfs") // an older kernel has no handles there, and a boot empties it
	}
	named.begin()
	overlaid.begin()
	return l.stop, whole, nil
}

// A queue is a group of fanotify. The descriptor is only for marks, before anything can close the file.
type queue struct {
	*os.File
	fd int
}

func (l *listener) newQueue(flags uint) (queue, error) {
	fd, err := unix.FanotifyInit(unix.FAN_CLASS_NOTIF|unix.FAN_CLOEXEC|unix.FAN_NONBLOCK|flags, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC|unix.O_NOATIME)
	if err != nil {
		return queue{}, err
	}
	q := queue{os.NewFile(uintptr(fd), "fanotify"), fd} //nolint:gosec // a descriptor
	l.queues = append(l.queues, q.File)
	return q, nil
}

func (q queue) markFileSystem(dir int, path string) error {
	return unix.FanotifyMark(q.fd, unix.FAN_MARK_ADD|unix.FAN_MARK_FILESYSTEM, wanted, dir, path)
}

func (l *listener) stop() {
	l.ended.Store(true)
	for _, q := range l.queues {
		_ = q.Close()
	}
}

// miss reports lost events, unless another listener may have taken over.
func (l *listener) miss(forGood bool) {
	if !l.ended.Load() {
		l.missed(forGood)
	}
}

// read passes on the events that fit into a buffer, and returns their size. path names the file of one, by its descriptor
// or by what follows its head. ok is false when the queue has ended.
func (l *listener) read(q queue, buf []byte, path func(fd int, more []byte) string) (n int, ok bool) {
	n, err := q.Read(buf)
	if errors.Is(err, os.ErrClosed) {
		return 0, false
	} else if err != nil { // the kernel has dropped one event
		n = 0
		l.events.Add(1)
		l.miss(false)
	}
	self, order := os.Getpid(), binary.NativeEndian
	for b := buf[:n]; len(b) >= headSize; l.events.Add(1) {
		size, mask := min(max(int(order.Uint32(b)), headSize), len(b)), order.Uint64(b[8:])
		fd, pid := int(int32(order.Uint32(b[16:]))), int(order.Uint32(b[20:])) //nolint:gosec // the kernel's int
		if more := b[headSize:size]; mask&unix.FAN_Q_OVERFLOW != 0 {
			l.miss(false)
		} else if pid != self && pid > 1 {
			l.add(event{pid, mask&unix.FAN_CLOSE_WRITE != 0, func() Process { return processOf(pid) }, func() string { return path(fd, more) }})
		}
		if b = b[size:]; fd >= 0 {
			_ = unix.Close(fd)
		}
	}
	if l.events.Load() >= maxEvents {
		l.miss(true)
		l.stop()
		return n, false
	}
	return n, true
}

func pathOf(fd int) string {
	path, _ := os.Readlink("/proc/self/fd/" + strconv.Itoa(fd)) // one that is too long is left out
	return strings.TrimSuffix(path, " (deleted)")
}

// processOf reads the cgroups last, so that a process that ends in between counts as ended.
func processOf(pid int) (p Process) {
	text, _ := os.ReadFile(proc.System.Path(pid, "timerslack_ns")) // an old kernel does not show it
	p.Slack, _ = strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64)
	p.Cgroups = proc.System.Cgroups(pid)
	return p
}
