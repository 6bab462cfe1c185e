package executor

import (
	"fmt"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// FileBeneath returns the path of a file that a mount on the directory hides. It returns "" if it finds none, or if the
// kernel cannot show them (before Linux 5.2). The path must not contain symbolic links.
func FileBeneath(point string) string {
	// A clone of the parent lacks the mounts below it. It is attached nowhere, and disappears with its descriptor.
	fd, err := unix.OpenTree(unix.AT_FDCWD, filepath.Dir(point), unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC)
	if err != nil {
		return ""
	}
	defer unix.Close(fd)
	beneath := fmt.Sprintf("/proc/self/fd/%d/%s", fd, filepath.Base(point))
	return strings.Replace(FileIn(beneath), beneath, point, 1)
}
