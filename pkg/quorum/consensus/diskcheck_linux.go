package consensus

import (
	"errors"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"
)

// A diskCheck hangs when a write to the store would, but writes nothing. It is nil where that cannot be done.
type diskCheck struct {
	fd    int
	block []byte
}

// readsDirectly lists the file systems on which a direct read reaches the disk, if there is one. ZFS and Btrfs may
// answer it from memory, and an overlay may lie on either.
var readsDirectly = []uint32{unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC, unix.TMPFS_MAGIC}

func openDiskCheck(dir string) *diskCheck {
	var fs unix.Statfs_t
	if unix.Statfs(dir, &fs) != nil || !slices.Contains(readsDirectly, uint32(fs.Type)) {
		return nil
	}
	file := filepath.Join(dir, boltName)
	var about unix.Statx_t // ext4 with data=journal accepts O_DIRECT, but reads from memory
	if unix.Statx(unix.AT_FDCWD, file, 0, unix.STATX_DIOALIGN, &about) == nil && about.Mask&unix.STATX_DIOALIGN != 0 && about.Dio_offset_align == 0 {
		return nil
	}
	fd, err := unix.Open(file, unix.O_RDWR|unix.O_DIRECT|unix.O_NOATIME|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	block, err := unix.Mmap(-1, 0, 4096, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_SHARED) // see pkg/platform/ondisk
	if err != nil {
		_ = unix.Close(fd)
		return nil
	}
	return &diskCheck{fd, block}
}

// run waits for a frozen file system, as even a write of no bytes does, and then for the disk.
func (c *diskCheck) run() error {
	if c == nil {
		return errors.ErrUnsupported
	}
	if _, err := unix.Pwrite(c.fd, nil, 0); err != nil {
		return err
	}
	_, err := unix.Pread(c.fd, c.block, 0)
	return err
}

func (c *diskCheck) close() {
	if c != nil {
		_, _ = unix.Close(c.fd), unix.Munmap(c.block) // nothing was written
	}
}
