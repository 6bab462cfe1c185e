package diskprobe

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// dmRequest is struct dm_ioctl with room for the answer, which for a multipath map is one target.
type dmRequest struct {
	unix.DmIoctl
	target unix.DmTargetSpec
	text   [16 << 10]byte
}

// askMapper returns what dmsetup status would print after the target's type or, with table, what dmsetup table would.
// That touches no disk, and does not open the map.
func askMapper(number uint64, table bool) (string, error) {
	fd, err := unix.Open("/dev/mapper/control", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return "", fmt.Errorf("open /dev/mapper/control: %w", err)
	}
	defer unix.Close(fd)
	q := &dmRequest{}
	q.Version, q.Dev, q.Flags = [3]uint32{4, 0, 0}, number, unix.DM_NOFLUSH_FLAG
	q.Data_size, q.Data_start = uint32(unsafe.Sizeof(*q)), unix.SizeofDmIoctl
	if table {
		q.Flags |= unix.DM_STATUS_TABLE_FLAG
	}
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), unix.DM_TABLE_STATUS, uintptr(unsafe.Pointer(q))); errno != 0 { //nolint:gosec // the kernel's interface
		return "", fmt.Errorf("ask device-mapper for the paths: %w", errno)
	}
	if q.Flags&unix.DM_BUFFER_FULL_FLAG != 0 || q.Target_count != 1 || q.Data_start != unix.SizeofDmIoctl {
		return "", errors.New("device-mapper's answer about the paths has an unknown form")
	}
	if unix.ByteSliceToString(q.target.Target_type[:]) != "multipath" { // multipathd puts an error target in place of a map that it gives up
		return "0 0 0 0", nil
	}
	text, _, _ := bytes.Cut(q.text[:], []byte{0})
	return string(text), nil
}

// paths are those of a multipath map.
type paths struct {
	working []uint64 // those of the group in use come first
	all     int
}

// words reads a status of device-mapper, in which most lists begin with their length.
type words struct {
	left []string
	bad  bool
}

func (w *words) take(n int) []string {
	if n > len(w.left) {
		w.bad = true
		return []string{""}
	}
	taken := w.left[:n]
	w.left = w.left[n:]
	return taken
}

func (w *words) count() int {
	n, err := strconv.ParseUint(w.take(1)[0], 10, 12)
	if err != nil {
		w.bad = true
		return 0
	}
	return int(n)
}

// parsePaths reads a map's status, which the kernel describes above multipath_status in drivers/md/dm-mpath.c.
func parsePaths(status string) (p paths, err error) {
	w := &words{left: strings.Fields(status)}
	w.take(w.count()) // features
	w.take(w.count()) // the hardware handler
	groups, current := w.count(), w.count()
	for group := 1; group <= groups && !w.bad; group++ {
		w.take(1)         // its state
		w.take(w.count()) // the selector's state
		var working []uint64
		count, arguments := w.count(), w.count()
		for range count {
			var major, minor uint32
			_, err := fmt.Sscanf(w.take(1)[0], "%d:%d", &major, &minor)
			state := w.take(1)[0]
			w.take(1 + arguments) // how often it has failed, and the selector's figures
			w.bad = w.bad || err != nil || state != "A" && state != "F"
			if p.all++; state == "A" {
				working = append(working, unix.Mkdev(major, minor))
			}
		}
		if group == current {
			p.working = append(working, p.working...)
		} else {
			p.working = append(p.working, working...)
		}
	}
	if w.bad {
		return paths{}, fmt.Errorf("the status of the multipath map has an unknown form: %q", status)
	}
	return p, nil
}

// queues reports whether a map with this table keeps requests while it has no path.
func queues(table string) bool {
	w := &words{left: strings.Fields(table)}
	return slices.Contains(w.take(w.count()), "queue_if_no_path")
}
