package backupjob

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	rules "github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// yieldToOthers gives this process and its children the lowest CPU and I/O priority.
func yieldToOthers() {
	_ = unix.Setpriority(unix.PRIO_PGRP, 0, 19) // the runner gave the process its own group; PRIO_PROCESS would affect one thread
	const idle, group = 3 << 13, 2              // IOPRIO_CLASS_IDLE, IOPRIO_WHO_PGRP
	_, _, _ = unix.Syscall(unix.SYS_IOPRIO_SET, group, 0, idle)
}

// transient lists the paths that do not, or need not, survive a reboot.
var transient = []string{"/tmp/*", "/var/tmp/*", "/run/*", "/proc/*", "/sys/*", "/dev/*"}

// subvolumeInode is the inode number of each subvolume's top directory.
const subvolumeInode = 256

// withSubvolumes adds the btrfs subvolumes that are inside these mounts and are not mounted themselves, because tar
// treats them as other file systems. Read-only subvolumes are snapshots, of which there may be hundreds. They are left
// out, and tar reports them, along with any that this search misses.
func withSubvolumes(points []string, f archive.Files) []string {
	out := slices.Clone(points)
	for _, point := range points {
		var kind unix.Statfs_t
		if unix.Statfs(point, &kind) != nil || uint32(kind.Type) != unix.BTRFS_SUPER_MAGIC { //nolint:gosec // its width differs
			continue
		}
		mounted := mountPoints()
		_ = filepath.WalkDir(point, func(dir string, entry fs.DirEntry, err error) error {
			var stat unix.Stat_t
			switch {
			case err != nil || !entry.IsDir() || dir == point:
			case mounted[dir] || slices.Contains(f.Without, dir) || rules.Excludes(f.Exclude, dir):
				return fs.SkipDir
			case unix.Lstat(dir, &stat) != nil || stat.Ino != subvolumeInode:
			case errors.Is(unix.Access(dir, unix.W_OK), unix.EROFS):
				return fs.SkipDir
			default:
				out = append(out, dir)
			}
			return nil
		})
	}
	return out
}
