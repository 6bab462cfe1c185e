//go:build linux || aix

package resources

import (
	"errors"
	"syscall"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// usageOf measures the file system that is mounted on a directory. It opens nothing, so an unmount finds nothing busy.
func usageOf(point string) (usage, error) {
	var fs syscall.Statfs_t
	var own, above syscall.Stat_t
	// The devices are read last, so that the figures cannot be from beneath a mount that has just gone.
	if err := errors.Join(syscall.Statfs(point, &fs), syscall.Stat(point, &own), syscall.Stat(point+"/..", &above)); err != nil {
		return usage{}, err
	}
	if own.Dev == above.Dev || errors.Is(syscall.Access(point, writable), syscall.EROFS) {
		return usage{}, nil
	}
	size := uint64(fs.Bsize) //nolint:gosec // it is positive
	// The blocks that are reserved for root do not count, as in df.
	u := usage{bytes: room{free: fs.Bavail * size, total: (fs.Blocks - fs.Bfree + fs.Bavail) * size}}
	if !host.OnAIX() { // JFS2 allocates inodes on demand
		u.inodes = room{free: fs.Ffree, total: fs.Files}
	}
	return u, nil
}

const writable = 2 // W_OK
