package sandbox

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

// makeReadOnly changes this namespace's mounts, and not their file systems.
func makeReadOnly(mounts []mtab.Mount, oldKernel bool) error {
	if !oldKernel && unix.MountSetattr(unix.AT_FDCWD, "/", unix.AT_RECURSIVE, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY}) == nil {
		return nil
	}
	for _, m := range mounts {
		if mtab.Hider(m, mounts) != nil || slices.ContainsFunc(mounts, func(c mtab.Mount) bool { return c.Parent == m.ID && c.ID != m.ID && c.Point == m.Point }) {
			continue // no path leads to it
		}
		flags := uintptr(unix.MS_REMOUNT | unix.MS_BIND | unix.MS_RDONLY)
		for name, flag := range map[string]uintptr{"nosuid": unix.MS_NOSUID, "nodev": unix.MS_NODEV, "noexec": unix.MS_NOEXEC} {
			if mtab.HasOption(m.Options, name) {
				flags |= flag
			}
		}
		if err := unix.Mount("", m.Point, "", flags, ""); err != nil && !errors.Is(err, unix.ENOENT) {
			return fmt.Errorf("make %s read-only: %w", m.Point, err)
		}
	}
	return nil
}

// awaitUnmount returns when the machine has given up a file system that the view still has, because the view's copy
// keeps its disk in use. It ignores those that have no disk: containers and logins make them come and go all the time.
func awaitUnmount(fd int, copies []mtab.Mount) verdict {
	table, changed := os.NewFile(uintptr(fd), "mounts"), []unix.PollFd{{Fd: int32(fd), Events: unix.POLLPRI}} //nolint:gosec // a descriptor
	for {
		text, err := io.ReadAll(io.NewSectionReader(table, 0, math.MaxInt64))
		now, other := mtab.Parse(string(text))
		if err = errors.Join(err, other); err != nil {
			return verdict{Failure: "watch the machine's mounts: " + err.Error()}
		}
		mounted := map[uint64]bool{}
		for _, m := range now {
			mounted[unix.Mkdev(m.Major, m.Minor)] = true
		}
		for _, m := range copies {
			if !mounted[unix.Mkdev(m.Major, m.Minor)] && !slices.Contains([]string{"tmpfs", "ramfs", "overlay", "nsfs"}, m.Type) {
				return verdict{Unmounted: true}
			}
		}
		if _, err := unix.Poll(changed, -1); err != nil && !errors.Is(err, unix.EINTR) {
			return verdict{Failure: "watch the machine's mounts: " + err.Error()}
		}
	}
}
