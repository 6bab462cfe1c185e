package repository

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// A disk of AIX as a volume. Two nodes must read each other's ballots and heartbeats, or both could claim the vote. So:
//
//   - Only the raw device (/dev/rhdisk2) is opened. The block device (/dev/hdisk2) is read through the node's own cache.
//   - The disk is named by its PVID (host.ByPVID), because its number differs between nodes. The PVID is stored in the disk's
//     first block, so the volume begins after that block.
//   - A disk that its first user would reserve is refused.
//
// This file is built for Linux too, where it runs against the emulator.

// deviceDir is AIX's device directory. Tests override it.
var deviceDir = "/dev"

// An hdisk is the part of a raw disk from start on.
type hdisk struct {
	*os.File
	start int64
}

func (d *hdisk) ReadAt(p []byte, off int64) (int, error)  { return d.File.ReadAt(p, d.start+off) }
func (d *hdisk) WriteAt(p []byte, off int64) (int, error) { return d.File.WriteAt(p, d.start+off) }

// isHdisk reports whether the path names an AIX disk, by its PVID or by its name on this node.
func isHdisk(path string) bool {
	return host.OnAIX() && (host.PVID(path) != "" || host.DiskName(path) != "")
}

// openHdisk opens a disk. A disk given by name is opened from its first block, either to inspect its contents or
// because an earlier release formatted it that way.
func openHdisk(path string, writable bool) (Device, int64, error) {
	ctx := context.Background() // each command has a time limit of its own
	disk, err := host.FindDisk(ctx, path)
	if err != nil {
		return nil, 0, err
	}
	d, flags := &hdisk{}, syscall.O_RDONLY
	if host.PVID(path) != "" {
		d.start = BlockSize
	}
	if writable {
		flags = syscall.O_RDWR
	}
	if writable || d.start > 0 {
		if err := fitForVolume(ctx, disk); err != nil {
			return nil, 0, err
		}
	}
	raw := filepath.Join(deviceDir, "r"+disk.Name)
	fd, err := syscall.Open(raw, flags|syscall.O_SYNC|syscall.O_CLOEXEC, 0) // os.OpenFile would try to poll the device
	if err != nil {
		return nil, 0, &os.PathError{Op: "open", Path: raw, Err: err}
	}
	d.File = os.NewFile(uintptr(fd), raw)
	size, err := disk.Size(ctx)
	if err != nil {
		d.Close()
		return nil, 0, err
	}
	return d, size - d.start, nil
}

func fitForVolume(ctx context.Context, disk host.Disk) error {
	if disk.VolumeGroup != "" {
		return fmt.Errorf("%s belongs to volume group %s. Use a disk for which lspv shows None", disk.Name, disk.VolumeGroup)
	}
	return disk.Unreserved(ctx)
}

// errOtherDevice is returned for AIX devices that are not disks. A block device is cached, and a logical volume is
// varied on by only one node.
var errOtherDevice = errors.New("on AIX, use a whole disk (hdiskN), or a file on a shared file system")

// refuseLocalName refuses to format a disk given by its number. The leader does the formatting, and on the leader that
// number may belong to a different disk.
func refuseLocalName(path string) error {
	if !host.OnAIX() || host.DiskName(path) == "" {
		return nil
	}
	return fmt.Errorf("%s may be another disk on each node. Look up its PVID with lspv, and name it so: clmgr modify repository NAME "+
		"DEVICE=%sPVID. In a cluster file, write that path as its device", path, host.ByPVID)
}

// CheckDisk returns the reason why this node could not use an AIX disk as a volume, if any. It opens nothing. For other
// paths it returns nil.
func CheckDisk(ctx context.Context, path string) error {
	if !isHdisk(path) {
		return nil
	}
	disk, err := host.FindDisk(ctx, path)
	if err != nil {
		return err
	}
	return fitForVolume(ctx, disk)
}

// wholeDisk returns the range that findSignature examines. Other users of an AIX disk write from its first block on.
// The PVID record does not count as use, because an empty disk has one too.
func wholeDisk(dev Device, size int64) (Device, int64) {
	d, ok := dev.(*hdisk)
	if !ok {
		return dev, size
	}
	return withoutPVID{d.File}, size + d.start
}

type withoutPVID struct{ Device }

// iplRecord marks the start of the record that holds the PVID.
const iplRecord = "\xc9\xc2\xd4\xc1"

func (d withoutPVID) ReadAt(p []byte, off int64) (int, error) {
	n, err := d.Device.ReadAt(p, off)
	if off == 0 && n >= len(iplRecord) && string(p[:len(iplRecord)]) == iplRecord {
		clear(p[:len(iplRecord)])
	}
	return n, err
}
