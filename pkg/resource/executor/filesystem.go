package executor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
)

// CheckMountPoint checks a file system's mount point on this node. A missing directory is fine, because it will be
// created.
func CheckMountPoint(f *cluster.FileSystem) error {
	if !filepath.IsAbs(f.MountPoint) || filepath.Clean(f.MountPoint) != f.MountPoint || f.MountPoint == "/" {
		return fmt.Errorf("mount point %q of file system %s must be an absolute path without . and .., but not /", f.MountPoint, f.Name)
	}
	if _, err := safepath.Resolve(f.MountPoint); err != nil {
		return fmt.Errorf("mount point of file system %s: %w", f.Name, err)
	}
	info, err := os.Stat(f.MountPoint)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("check the mount point of file system %s: %w", f.Name, err)
	}
	if !info.IsDir() {
		return fmt.Errorf("mount point %s of file system %s is not a directory", f.MountPoint, f.Name)
	}
	return nil
}

// OwnerAt finds another file system in the definition that has this mount point, and its group. shown converts a path
// to its form in the mount table. A mount on that point belongs to the other file system, even if it is of the same
// device or lies inside the resource.
func OwnerAt(r Resource, point string, shown func(string) string) (name, group string, ok bool) {
	if r.Definition == nil {
		return "", "", false
	}
	for i := range r.Definition.FileSystems {
		f := &r.Definition.FileSystems[i]
		if f.Name == r.Name || f.MountPoint != point && shown(f.MountPoint) != point {
			continue
		}
		if g := GroupOf(r.Definition, f.Name); g != "" {
			return f.Name, g, true
		}
	}
	return "", "", false
}

// GroupOf returns the group that has the file system, or "" if there is none.
func GroupOf(d *cluster.Definition, fileSystem string) string {
	for i := range d.ResourceGroups {
		if slices.Contains(d.ResourceGroups[i].FileSystems, fileSystem) {
			return d.ResourceGroups[i].Name
		}
	}
	return ""
}

// A Mounter is an executor that discovers where a resource's file systems are mounted.
type Mounter interface {
	MountPoints(r Resource) []string
}

// A MountRecaller is like a Mounter, for an executor that would need commands. It returns what its last probe saw.
type MountRecaller interface {
	RecallMounts(r Resource) []string
}

// ErrUnmounted is in a Watcher's result if some file systems of a volume group are not mounted, and nothing has used
// the directories beneath them. The status is Degraded while an administrator may be removing them. Then it is Stopped,
// and a Start under WithPutBack mends it while the applications run on.
var ErrUnmounted = errors.New("a file system is not mounted")

// ErrExportUnmounted is ErrUnmounted for a file system that the group exports. Its clients need it, although they leave
// no trace beneath the mount point.
var ErrExportUnmounted = fmt.Errorf("%w, but exported", ErrUnmounted)

type putBackKey struct{}

// WithPutBack tells a Start under the context that the group runs, so that it acquires only what was lost.
func WithPutBack(ctx context.Context) context.Context {
	return context.WithValue(ctx, putBackKey{}, true)
}

// PutsBack reports whether the context comes from WithPutBack.
func PutsBack(ctx context.Context) bool { return ctx.Value(putBackKey{}) != nil }
