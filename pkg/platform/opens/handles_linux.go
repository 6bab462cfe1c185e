package opens

import (
	"bytes"
	"encoding/binary"
	"errors"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

// handles listens for events that name a file by its handle. The kernel opens nothing for them, so no lease is broken.
type handles struct {
	*listener
	queue  queue
	points map[unix.Fsid][]string

	// A database opens the same files thousands of times a second. Only the reader uses these.
	recent      map[string]string // paths, by the event's records
	recentSince time.Time
}

func (h *handles) mark(m mtab.Mount) (err error) {
	if h.queue.File == nil {
		if h.queue, err = h.newQueue(unix.FAN_REPORT_FID | unix.FAN_REPORT_DFID_NAME); err != nil { // the second came with Linux 5.9
			h.queue, err = h.newQueue(unix.FAN_REPORT_FID)
		}
		if h.points = map[unix.Fsid][]string{}; err != nil {
			return err
		}
	}
	own, _, err := unix.NameToHandleAt(unix.AT_FDCWD, m.Point, 0)
	if err != nil {
		return err
	}
	if path, _ := resolve([]string{m.Point}, own); path == "" {
		return errors.New("a file cannot be found by its handle")
	}
	root, err := unix.Open(m.Point, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	if err = h.queue.markFileSystem(root, "."); errors.Is(err, unix.EXDEV) && m.Type == "btrfs" && mtab.HasOption(m.SuperOptions, "rw") {
		_ = unix.Close(root)
		if root, err = topOfBtrfs(m.Source); err != nil {
			return err
		}
		err = h.queue.markFileSystem(root, ".")
	}
	defer unix.Close(root)
	var fs unix.Statfs_t
	if err = errors.Join(err, unix.Fstatfs(root, &fs)); err == nil {
		h.points[fs.Fsid] = append(h.points[fs.Fsid], m.Point)
	}
	return err
}

// topOfBtrfs opens the subvolume above all others, which alone can be marked. Its mount has no path, and ends with the descriptor.
func topOfBtrfs(device string) (int, error) {
	fs, err := unix.Fsopen("btrfs", unix.FSOPEN_CLOEXEC)
	if err != nil {
		return -1, err
	}
	defer unix.Close(fs)
	if err := errors.Join(unix.FsconfigSetString(fs, "source", device), unix.FsconfigSetString(fs, "subvolid", "5")); err != nil {
		return -1, err
	}
	if err := unix.FsconfigCreate(fs); err != nil {
		return -1, err
	}
	return unix.Fsmount(fs, unix.FSMOUNT_CLOEXEC, unix.MOUNT_ATTR_RDONLY)
}

func (h *handles) begin() {
	if len(h.points) == 0 {
		return
	}
	go func() {
		for buf, ok := make([]byte, 16<<10), true; ok; {
			_, ok = h.read(h.queue, buf, h.recentPath)
		}
	}()
}

func (h *handles) recentPath(fd int, records []byte) string {
	if time.Since(h.recentSince) > time.Second {
		h.recent, h.recentSince = map[string]string{}, time.Now()
	}
	path, known := h.recent[string(records)]
	if !known {
		path = h.path(fd, records)
		h.recent[string(records)] = path
	}
	return path
}

// path reads the records of struct fanotify_event_info_fid. A file's own handle follows it through a rename. Its directory
// and name are for one that is gone, or has several names.
func (h *handles) path(_ int, records []byte) string {
	const fsidAt, sizeAt, typeAt, handleAt = 4, 12, 16, 20
	var byHandle, byName string
	var links uint64
	for order := binary.NativeEndian; len(records) >= handleAt; {
		length, end := int(order.Uint16(records[2:])), handleAt+int(order.Uint32(records[sizeAt:]))
		if end > length || length > len(records) {
			break
		}
		var fsid unix.Fsid
		_, _ = binary.Decode(records[fsidAt:], order, &fsid)                                                                  // it is long enough
		path, st := resolve(h.points[fsid], unix.NewFileHandle(int32(order.Uint32(records[typeAt:])), records[handleAt:end])) //nolint:gosec // the kernel's int
		switch name, _, _ := bytes.Cut(records[end:length], []byte{0}); {
		case path == "":
		case records[0] == unix.FAN_EVENT_INFO_TYPE_DFID_NAME:
			byName = filepath.Join(path, string(name))
		case st.Mode&unix.S_IFMT != unix.S_IFREG && st.Mode&unix.S_IFMT != unix.S_IFDIR:
			return ""
		default:
			byHandle, links = path, uint64(st.Nlink) //nolint:unconvert // it is shorter on some processors
		}
		records = records[length:]
	}
	if byName != "" && links != 1 {
		return byName
	}
	return byHandle
}

// resolve returns the path of a file below one of these mount points, or "".
func resolve(points []string, handle unix.FileHandle) (path string, st unix.Stat_t) {
	for _, point := range points {
		mount, err := unix.Open(point, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
		if err != nil {
			continue
		}
		fd, err := unix.OpenByHandleAt(mount, handle, unix.O_PATH|unix.O_CLOEXEC)
		if _ = unix.Close(mount); err != nil {
			continue
		}
		path, err = pathOf(fd), unix.Fstat(fd, &st)
		_ = unix.Close(fd)
		var there unix.Stat_t // the kernel also gives a path to a file that lies outside this mount
		if err == nil && mtab.Below(path, point) && unix.Lstat(path, &there) == nil && there.Dev == st.Dev && there.Ino == st.Ino {
			return path, st
		}
	}
	return "", st
}
