package linux

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// realPath returns the path with all symbolic links resolved, as the mount table shows it.
func realPath(path string, mounts []mtab.Mount) string {
	points := map[string]bool{}
	for _, m := range mounts {
		points[m.Point] = true
	}
	return executor.RealPath(path, func(p string) bool { return points[p] })
}

// pointOf returns the mount point as the kernel would show it. A path such as /var/run/app may contain a link on one
// node and not on another.
func pointOf(f *cluster.FileSystem, mounts []mtab.Mount) string {
	if !filepath.IsAbs(f.MountPoint) || filepath.Clean(f.MountPoint) != f.MountPoint {
		return f.MountPoint // a start refuses it
	}
	return placeOf(f.MountPoint, mounts)
}

// placeOf is like realPath, but leaves a path as it is if another user's link leads it astray.
func placeOf(path string, mounts []mtab.Mount) string {
	if place, err := resolvePoint(path, mounts); err == nil {
		return place
	}
	return safepath.Place(path) // the link's owner may own the mounted file system
}

// resolvePoint returns where the mount point leads, and an error if a start may refuse a link on the way.
func resolvePoint(point string, mounts []mtab.Mount) (string, error) {
	return safepath.ResolveBeneath(point, func(p string) bool { return mtab.On(p, mounts) != nil })
}

// An owner is another file system of the definition, and its group.
type owner struct{ name, group string }

// ownerAt finds the other file system in the definition that has this mount point. Within one group, two btrfs
// subvolumes can share a device. Between groups that is a mistake, but it must not stop the application that uses the
// device.
func ownerAt(r executor.Resource, point string, mounts []mtab.Mount) (owner, bool) {
	name, group, ok := executor.OwnerAt(r, point, func(p string) string { return realPath(p, mounts) })
	return owner{name, group}, ok
}

// taken refuses the device of another group's file system or raw disk. In the definition, two names for one device look
// like two devices. All nodes give the device to the group whose file system is defined first, so a mistake in a new
// group does not stop an old one.
func (x *FileSystems) taken(ctx context.Context, r executor.Resource, d device) error {
	if r.Definition == nil || !d.Block && !d.Loop {
		return nil
	}
	refuse := func(what, name, device, group string) error {
		return fmt.Errorf("file system %s was not mounted because its device %s is also that of %s %s (%s), which belongs to group %s; two groups cannot share a device",
			r.Name, r.FileSystem.Device, what, name, device, group)
	}
	for i := range r.Definition.FileSystems {
		f := &r.Definition.FileSystems[i]
		if f.Name == r.Name {
			break
		}
		g := executor.GroupOf(r.Definition, f.Name)
		if g == "" || g == r.Group || ofNetwork(f.Type) {
			continue
		}
		o, err := x.deviceOf(ctx, executor.Resource{Kind: r.Kind, Name: r.Name, Group: r.Group, FileSystem: f})
		if err == nil && (d.Block && o.Block && d.Rdev == o.Rdev || !d.Block && o.Loop && d.Dev == o.Dev && d.Ino == o.Ino) {
			return refuse("file system", f.Name, f.Device, g)
		}
	}
	for i := range r.Definition.RawDisks {
		disk := &r.Definition.RawDisks[i]
		for k := range r.Definition.ResourceGroups {
			if g := &r.Definition.ResourceGroups[k]; slices.Contains(g.RawDisks, disk.Name) {
				if number, err := diskNumber(disk); err == nil && d.Block && number == d.Rdev {
					return refuse("raw disk", disk.Name, disk.Device, g.Name)
				}
			}
		}
	}
	return nil
}

// unmountInside unmounts anything mounted inside or over the file system, such as a chroot's /proc, an image, or a
// container engine's leftovers. Their users are killed like the file system's own. A dead server does not block it.
func (x *FileSystems) unmountInside(ctx context.Context, r executor.Resource, m mtab.Mount, mounts []mtab.Mount, timeout time.Duration) error {
	f := r.FileSystem
	where := "inside it"
	if !mtab.Below(m.Point, f.MountPoint) {
		where = "from its files"
	}
	inside := fmt.Sprintf("file system %s cannot be unmounted because %s is mounted %s on %s", f.Name, m.Source, where, m.Point)
	if o, is := ownerAt(r, m.Point, mounts); is {
		return fmt.Errorf("%s, which is file system %s of group %s", inside, o.name, o.group)
	}
	x.log.Warn("unmounting a file system that keeps another one busy", "file_system", f.Name, "mount_point", m.Point, "source", m.Source, "type", m.Type)
	limited, cancel := ctx, context.CancelFunc(func() {})
	if ofNetwork(m.Type) {
		limited, cancel = iostall.WithTimeout(ctx, timeout/4)
	}
	defer cancel()
	err := x.unmount(limited, r, m, timeout/2)
	if err != nil && ofNetwork(m.Type) && !errors.Is(err, executor.ErrStuck) {
		err = x.detach(ctx, r, m.Point, err)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", inside, err)
	}
	return nil
}

// detach detaches a network file system even if its server does not answer or it is in use.
func (x *FileSystems) detach(ctx context.Context, r executor.Resource, point string, cause error) error {
	tool, err := findTool("umount")
	if err != nil {
		return err
	}
	x.log.Warn("forcing the unmount of a network file system", "mount_point", point, "cause", cause.Error())
	o := x.run.Run(ctx, executor.Command{Scope: executor.ScopeOf(r), Op: "umount", Path: tool, Trusted: true,
		Args: []string{"--no-canonicalize", "--force", "--lazy", "--", point}})
	if o.Err != nil {
		return fmt.Errorf("force the unmount of %s: %w (after: %w)", point, o.Err, cause)
	}
	return nil
}

// hides refuses a mount point that would hide this daemon's own files, because the daemon would continue without its
// log.
func hides(f *cluster.FileSystem) error {
	links, _ := filepath.Glob("/proc/self/fd/*")
	for _, l := range append(links, "/proc/self/exe") {
		if target, err := os.Readlink(l); err == nil && mtab.Below(target, f.MountPoint) {
			return fmt.Errorf("file system %s cannot be mounted on %s because it would hide %s, which Holdfast uses", f.Name, f.MountPoint, target)
		}
	}
	return nil
}
