package executor

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
)

func (linuxSystem) usersOf(_ context.Context, dir string, among []int) ([]int, error) {
	leadsThere := func(link string) bool {
		path, err := os.Readlink(link)
		if err != nil || path != dir && !strings.HasPrefix(path, dir+"/") {
			return false
		}
		theirs, err := os.Stat(link) // in a container, the same path is another file
		if err != nil {
			return false
		}
		ours, err := os.Stat(path)
		return err == nil && os.SameFile(theirs, ours) && onDeviceOf(path, dir)
	}
	return slices.DeleteFunc(slices.Clone(among), func(pid int) bool {
		open, _ := filepath.Glob(proc.System.Path(pid, "fd/*"))
		return !slices.ContainsFunc(append(open, proc.System.Path(pid, "cwd"), proc.System.Path(pid, "exe")), leadsThere)
	}), nil
}

// usesBeneath looks for a file whose path lies below the mount, and which itself lies on the file system around that.
func (linuxSystem) usesBeneath(pid int, point string) bool {
	point, err := filepath.EvalSymlinks(point)
	if err != nil || onDeviceOf(point, filepath.Dir(point)) {
		return false
	}
	open, _ := filepath.Glob(proc.System.Path(pid, "fd/*"))
	return slices.ContainsFunc(append(open, proc.System.Path(pid, "cwd")), func(link string) bool {
		path, err := os.Readlink(link)
		return err == nil && liesOn(path, []string{point}) && onDeviceOf(link, filepath.Dir(point)) &&
			!onDeviceOf(link, path) // a bind mount may bring that file system back
	})
}
