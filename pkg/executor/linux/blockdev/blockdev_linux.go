package blockdev

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/executor"
)

// LoopMajor is the major number of loop devices.
const LoopMajor = 7

// A Device is a block device. The zero value is none.
type Device struct {
	Number uint64 `json:"number,omitempty"`
	// Serial tells it from a later device with the same number: loop devices and logical volumes reuse numbers at once.
	Serial string `json:"serial,omitempty"`
}

// Of is the device that has the number now.
func Of(number uint64) Device {
	d := Device{Number: number}
	for _, name := range []string{"dm/uuid", "diskseq", "../diskseq"} { // the last for a partition; diskseq since Linux 5.15
		if text, _ := os.ReadFile(d.dir() + "/" + name); d.Serial == "" {
			d.Serial = strings.TrimSpace(string(text))
		}
	}
	return d
}

// NumberAt is the number of the block device at a path.
func NumberAt(path string) (uint64, bool) {
	var st unix.Stat_t
	if unix.Stat(path, &st) != nil || st.Mode&unix.S_IFMT != unix.S_IFBLK {
		return 0, false
	}
	return st.Rdev, true
}

func (d Device) String() string {
	return fmt.Sprintf("%d:%d", unix.Major(d.Number), unix.Minor(d.Number))
}

func (d Device) dir() string { return "/sys/dev/block/" + d.String() }

// Replaced reports whether the number is known to belong to another device by now.
func (d Device) Replaced() bool {
	now := Of(d.Number).Serial
	return d.Serial != "" && now != "" && now != d.Serial
}

// Removed reports whether the kernel is known not to have the device any more.
func (d Device) Removed() bool {
	_, noSysfs := os.Stat("/sys/dev/block")
	_, err := os.Stat(d.dir())
	return noSysfs == nil && errors.Is(err, os.ErrNotExist) || d.Replaced()
}

func (d Device) kernelName() string {
	target, _ := os.Readlink(d.dir())
	return filepath.Base(target)
}

// Path finds a name of the device: one of the hints, or the kernel's own. Empty: it has none.
func (d Device) Path(hints ...string) string {
	for _, path := range append(hints, "/dev/"+strings.ReplaceAll(d.kernelName(), "!", "/"), "/dev/block/"+d.String()) {
		if n, ok := NumberAt(path); ok && n == d.Number {
			return path
		}
	}
	return ""
}

// WithPartitions lists the numbers of the device and its partitions, and the names of the devices built on them.
func (d Device) WithPartitions() (numbers []uint64, holders []string) {
	numbers = []uint64{d.Number}
	parts, _ := filepath.Glob(d.dir() + "/*/partition")
	for _, p := range append(parts, d.dir()+"/partition") {
		var major, minor uint32
		text, _ := os.ReadFile(filepath.Join(filepath.Dir(p), "dev"))
		if _, err := fmt.Sscanf(string(text), "%d:%d", &major, &minor); err == nil && unix.Mkdev(major, minor) != d.Number {
			numbers = append(numbers, unix.Mkdev(major, minor))
		}
		list, _ := os.ReadDir(filepath.Join(filepath.Dir(p), "holders"))
		for _, h := range list {
			holders = append(holders, h.Name())
		}
	}
	return numbers, holders
}

// HasFileSystem reports whether the kernel may still have a file system open on the device. It does so without any
// mount while a container has it below an overlay, or processes go on writing after a lazy unmount.
func (d Device) HasFileSystem(ctx context.Context, hints ...string) bool {
	if _, holders := d.WithPartitions(); len(holders) > 0 {
		return false // multipath has claimed it, which it can do only when no file system has
	}
	path := d.Path(hints...)
	if path == "" {
		open, _ := filepath.Glob("/sys/fs/*/" + d.kernelName()) // ext4 and XFS list their devices there
		return d.kernelName() != "." && len(open) > 0
	}
	err := Claim(ctx, path)
	return errors.Is(err, unix.EBUSY) || errors.Is(err, executor.ErrStuck)
}

// claimTimeout is how long a disk that answers may take to be opened.
const claimTimeout = 5 * time.Second

// Claim opens a disk exclusively for a moment. The kernel refuses that (EBUSY) while anything of its own has the disk or
// a part of it, in whatever namespace. The call may hang with the disk, so the wait for it is bounded.
func Claim(ctx context.Context, path string) error {
	done := make(chan error, 1)
	go func() {
		fd, err := unix.Open(path, unix.O_RDONLY|unix.O_EXCL|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		if err == nil {
			err = unix.Close(fd)
		}
		done <- err
	}()
	limit := time.NewTimer(claimTimeout)
	defer limit.Stop()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	case <-limit.C:
	}
	select {
	case err := <-done:
		return err
	default:
		return fmt.Errorf("open %s: the disk does not answer, and the open call %w", path, executor.ErrStuck)
	}
}
