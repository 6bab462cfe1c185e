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

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// LoopMajor is the major number of loop devices.
const LoopMajor = 7

// A Device is a block device. The zero value means no device.
type Device struct {
	Number uint64 `json:"number,omitempty"`
	// Serial distinguishes it from a later device with the same number, because loop devices and logical volumes reuse
	// numbers immediately.
	Serial string `json:"serial,omitempty"`
}

// Of returns the device that currently has the number.
func Of(number uint64) Device {
	d := Device{Number: number}
	for _, name := range []string{"dm/uuid", "diskseq", "../diskseq"} { // the last is for partitions; diskseq needs Linux 5.15
		if text, _ := os.ReadFile(d.dir() + "/" + name); d.Serial == "" {
			d.Serial = strings.TrimSpace(string(text))
		}
	}
	return d
}

// NumberAt returns the number of the block device at a path.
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

// Replaced reports whether the number is known to belong to another device now.
func (d Device) Replaced() bool {
	now := Of(d.Number).Serial
	return d.Serial != "" && now != "" && now != d.Serial
}

// Removed reports whether the device is known to be gone from the kernel.
func (d Device) Removed() bool {
	_, noSysfs := os.Stat("/sys/dev/block")
	_, err := os.Stat(d.dir())
	return noSysfs == nil && errors.Is(err, os.ErrNotExist) || d.Replaced()
}

func (d Device) kernelName() string {
	target, _ := os.Readlink(d.dir())
	return filepath.Base(target)
}

// Path returns a name for the device: one of the hints, or the kernel's own. It returns "" if there is none.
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

// HasFileSystem reports whether the kernel may still have a file system open on the device. That can happen without any
// mount, while a container uses it below an overlay or processes keep writing after a lazy unmount.
func (d Device) HasFileSystem(ctx context.Context, hints ...string) bool {
	if _, holders := d.WithPartitions(); len(holders) > 0 {
		return false // multipath has claimed it, so no file system can have
	}
	path := d.Path(hints...)
	if path == "" {
		open, _ := filepath.Glob("/sys/fs/*/" + d.kernelName()) // ext4 and XFS list their devices there
		return d.kernelName() != "." && len(open) > 0
	}
	err := Claim(ctx, path)
	return errors.Is(err, unix.EBUSY) || errors.Is(err, executor.ErrStuck)
}

// claimTimeout is how long opening a responsive disk may take.
const claimTimeout = 5 * time.Second

// Claim briefly opens a disk exclusively. That fails with EBUSY while the kernel uses the disk or a part of it, in any
// namespace. The call may hang along with the disk, so it has a timeout.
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
