package footprint

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
)

func mounts() ([]mtab.Mount, error) { return mtab.Read("self") }

func measure(device string) (d drift.Disk, number string, ok bool) {
	var st unix.Stat_t
	if unix.Stat(ondisk.DevicePath(device), &st) != nil || st.Mode&unix.S_IFMT != unix.S_IFBLK {
		return d, "", false
	}
	number = fmt.Sprintf("%d:%d", unix.Major(st.Rdev), unix.Minor(st.Rdev))
	read := func(name string) int64 {
		text, _ := os.ReadFile("/sys/dev/block/" + number + "/" + name)
		n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
		if err != nil {
			return -1
		}
		return n
	}
	sectors, sector := read("size"), read("queue/logical_block_size")
	if sector < 0 { // a partition has the queue of its disk
		sector = read("../queue/logical_block_size")
	}
	return drift.Disk{Device: device, Bytes: sectors * 512, Sector: int(sector), ReadOnly: read("ro") == 1}, number, sectors >= 0
}

// identify names only the file systems that are known by their UUID.
func identify(device string) (string, error) {
	c, err := ondisk.Peek(ondisk.DevicePath(device))
	if c.UUID == "" {
		return "", err
	}
	return string(c.Kind), err
}

func fileSystemSize(point string) int64 {
	var s unix.Statfs_t
	if unix.Statfs(point, &s) != nil {
		return 0
	}
	return int64(s.Blocks) * s.Frsize //nolint:gosec // no file system has that many
}

// bornAfter reports whether a file or directory was made after that time.
func bornAfter(path string, t time.Time) bool {
	var st unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, path, unix.AT_SYMLINK_NOFOLLOW, unix.STATX_BTIME|unix.STATX_NLINK|unix.STATX_TYPE, &st) != nil || st.Mask&unix.STATX_BTIME == 0 {
		return false
	}
	// An overlay makes a directory anew at the first write into it. It shows one link for such a merged directory.
	var fs unix.Statfs_t
	if st.Mode&unix.S_IFMT == unix.S_IFDIR && st.Nlink == 1 && unix.Statfs(path, &fs) == nil && fs.Type == unix.OVERLAYFS_SUPER_MAGIC {
		return false
	}
	return time.Unix(st.Btime.Sec, int64(st.Btime.Nsec)).After(t.Add(-10 * time.Millisecond)) // files get a coarse clock
}

func inRun(path string) bool { return below(path, "/run") }

// madeAtBoot reports whether tmpfiles.d(5) names a directory. Its application then does not make it by itself.
func (l *Look) madeAtBoot(dir string) bool {
	for _, pattern := range []string{"/usr/lib/tmpfiles.d/*.conf", "/etc/tmpfiles.d/*.conf"} {
		files, _ := filepath.Glob(l.m.Root + pattern) // fails only for a bad pattern
		for _, file := range files {
			text, _ := os.ReadFile(file) // one that cannot be read names nothing
			for line := range strings.Lines(string(text)) {
				if f := strings.Fields(line); len(f) > 1 && strings.EqualFold(f[0], "d") && filepath.Clean(strings.TrimPrefix(f[1], "/var")) == dir {
					return true
				}
			}
		}
	}
	return false
}
