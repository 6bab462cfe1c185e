package repository

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

// localFileSystems can be mounted by only one machine. A file on one of them is not a shared volume, and direct access
// to it proves nothing (tmpfs accepts the flag and ignores it).
var localFileSystems = map[int64]string{
	unix.TMPFS_MAGIC: "tmpfs", 0x858458f6: "ramfs", unix.EXT4_SUPER_MAGIC: "ext2, ext3 or ext4", unix.XFS_SUPER_MAGIC: "XFS",
	unix.BTRFS_SUPER_MAGIC: "btrfs", unix.OVERLAYFS_SUPER_MAGIC: "overlayfs", 0x2fc12fc1: "ZFS", 0xca451a4e: "bcachefs",
	unix.MSDOS_SUPER_MAGIC: "FAT", 0x3153464a: "JFS", unix.F2FS_SUPER_MAGIC: "F2FS",
}

const nfsMagic = 0x6969

// clusterFileSystems are GFS2 and OCFS2. They are shared, and every node's root has root privileges on them.
var clusterFileSystems = []int64{0x01161970, 0x7461636f}

// onNetwork reports whether a server may restrict this node's root access to the file. It returns true for unknown file
// systems.
func onNetwork(f *os.File) bool {
	var fs unix.Statfs_t
	return unix.Fstatfs(int(f.Fd()), &fs) != nil || ofNetwork(int64(fs.Type))
}

func ofNetwork(fileSystem int64) bool {
	_, local := localFileSystems[fileSystem]
	return !local && !slices.Contains(clusterFileSystems, fileSystem)
}

// openDirect opens for direct and synchronous access, so reads come from the disk and completed writes are on it.
func openDirect(path string, writable, lab bool) (*os.File, error) {
	flags := unix.O_CLOEXEC | unix.O_NOFOLLOW | unix.O_DSYNC | unix.O_NONBLOCK // a FIFO must not block us here
	if writable {
		flags |= unix.O_RDWR
	}
	fd, err := unix.Open(path, flags|unix.O_DIRECT, 0)
	if errors.Is(err, unix.EINVAL) {
		if !lab {
			return nil, errors.New("its file system has no direct I/O: another node's writes could be hidden by the page cache; use a " +
				"shared disk, or a shared file system with O_DIRECT")
		}
		fd, err = unix.Open(path, flags, 0)
	}
	if errors.Is(err, unix.ELOOP) {
		return nil, errors.New("it is a symbolic link; use the path of the device or file itself")
	}
	if err != nil {
		return nil, err
	}
	if !lab {
		if err := mustBeShared(fd, path); err != nil {
			unix.Close(fd)
			return nil, err
		}
	}
	return os.NewFile(uintptr(fd), path), nil
}

// mustBeShared refuses a file on a file system that cannot be shared with the other nodes, or that may misreport
// writes.
func mustBeShared(fd int, path string) error {
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return err
	}
	if st.Mode&unix.S_IFMT != unix.S_IFREG {
		return nil
	}
	var fs unix.Statfs_t
	if err := unix.Fstatfs(fd, &fs); err != nil {
		return fmt.Errorf("look at its file system: %w", err)
	}
	if name, local := localFileSystems[int64(fs.Type)]; local {
		return fmt.Errorf("it is a file on %s, which only one machine can use at a time; use a shared disk, or a file on a shared file "+
			"system (NFS mounted hard, GFS2, OCFS2, GPFS, Ceph)", name)
	}
	if fs.Type != nfsMagic {
		return nil
	}
	mounts, err := mtab.Read("self")
	if err != nil {
		return fmt.Errorf("look at its mount: %w", err)
	}
	return checkNFS(mountOptions(mounts, path))
}

// checkNFS refuses a mount that can report an error for a write that still happens later.
func checkNFS(options []string) error {
	for _, o := range options {
		if o == "soft" || o == "softerr" {
			return errors.New("its NFS mount is soft: a write that was reported as failed may still happen; mount it hard")
		}
	}
	return nil
}

// mountOptions returns the file system options of the mount that contains a path, which is the last mount on the
// longest matching prefix.
func mountOptions(mounts []mtab.Mount, path string) []string {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil
	}
	best, options := -1, ""
	for _, m := range mounts {
		if mtab.Below(path, m.Point) && len(m.Point) >= best {
			best, options = len(m.Point), m.SuperOptions
		}
	}
	return strings.Split(options, ",")
}

// machineLock locks a local file until the file is closed or the process exits. The kernel keeps the lock as long as
// any thread of the process is stuck in a hung access.
func machineLock(f *os.File) error {
	err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return fmt.Errorf("%w (%s is locked)", ErrLocked, f.Name())
	}
	return err
}
