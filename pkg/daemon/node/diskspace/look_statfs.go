//go:build linux || aix

package diskspace

import (
	"syscall"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// roomOf queries a directory's file system.
func roomOf(dir string) (Room, error) {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(dir, &fs); err != nil {
		return Room{}, err
	}
	r := Room{Free: int64(fs.Bavail) * int64(fs.Bsize), size: int64(fs.Blocks) * int64(fs.Bsize), inodes: int64(fs.Ffree)}
	if fs.Files == 0 || host.OnAIX() { // btrfs, JFS2 and others allocate inodes on demand
		r.inodes = -1
	}
	return r, nil
}
