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
