package consensus

import (
	"encoding/hex"
	"fmt"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// placeOf determines where the directory is stored.
func placeOf(dir, machineID string) (Place, error) {
	var st unix.Stat_t
	if err := unix.Stat(dir, &st); err != nil {
		return Place{}, fmt.Errorf("look at the directory %s: %w", dir, err)
	}
	p := Place{MachineID: machineID, Device: uint64(st.Dev), Inode: uint64(st.Ino)}
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err == nil {
		p.overlay = fs.Type == unix.OVERLAYFS_SUPER_MAGIC
		if v := fs.Fsid.Val; v[0] != 0 || v[1] != 0 {
			p.FileSystem = fsID(uint64(uint32(v[0])) | uint64(uint32(v[1]))<<32)
		}
	}
	if unix.Major(p.Device) != 0 { // major 0 is not a real device, as with btrfs
		p.UUID = uuidOf(dir)
	}
	var sx unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, dir, 0, unix.STATX_BTIME, &sx); err == nil && sx.Mask&unix.STATX_BTIME != 0 {
		p.Born = sx.Btime.Sec*1e9 + int64(sx.Btime.Nsec)
	}
	return p, nil
}

// ioctlRead returns the number of a request that reads size bytes, like _IOR(group, number, ...). The direction bits
// differ between architectures, so they are copied from a known request.
func ioctlRead(group, number, size uintptr) uintptr {
	return unix.FS_IOC_GETFLAGS&0xe0000000 | size<<16 | group<<8 | number
}

// uuidOf returns the UUID of the directory's file system, or "" if it is unavailable.
func uuidOf(dir string) string {
	f, err := os.Open(dir)
	if err != nil {
		return ""
	}
	defer f.Close()
	var every struct { // struct fsuuid2 of linux/fs.h: FS_IOC_GETFSUUID, for all file systems, since Linux 6.9
		size uint8
		uuid [16]byte
	}
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), ioctlRead(0x15, 0, unsafe.Sizeof(every)), uintptr(unsafe.Pointer(&every))); errno == 0 {
		return uuidText(every.uuid)
	}
	var xfs struct { // struct xfs_fsop_geom_v1: ioctl_xfs_fsgeometry(2), XFS_IOC_FSGEOMETRY_V1, on every kernel that has xfs
		sizes [8]uint32
		parts [4]uint64
		uuid  [16]byte
		rest  [8]uint32
	}
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), ioctlRead('X', 100, unsafe.Sizeof(xfs)), uintptr(unsafe.Pointer(&xfs))); errno == 0 {
		return uuidText(xfs.uuid)
	}
	return ""
}

func uuidText(u [16]byte) string {
	if u == [16]byte{} {
		return ""
	}
	return hex.EncodeToString(u[:])
}
