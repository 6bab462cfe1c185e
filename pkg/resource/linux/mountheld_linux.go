package linux

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux/blockdev"
)

var _ executor.Tracker = (*FileSystems)(nil)

// A heldMount is the record of a file system that this node holds. The zero value means that the node had one and it is
// gone.
type heldMount struct {
	Device   device          `json:"device"` // the device that the names resolved to
	Point    string          `json:"point"`
	Disk     blockdev.Device `json:"disk"`                // the disk that the kernel writes to; none for tmpfs, NFS or a bind mount
	Started  bool            `json:"started,omitempty"`   // recorded by a start, so any mount that appears on the point is its own
	ReadOnly bool            `json:"read_only,omitempty"` // as defined at mount time; other options take effect at the next start
}

func mountKey(f *cluster.FileSystem) string { return f.Device + " on " + f.MountPoint }

// attach records a mount of the device.
func (h *heldMount) attach(m mtab.Mount) {
	h.Device.Mount = &m
	if !h.Device.Block && !h.Device.Loop {
		return
	}
	if m.Major != 0 {
		h.Disk = blockdev.Of(unix.Mkdev(m.Major, m.Minor))
	} else if n, ok := blockdev.NumberAt(m.Source); ok { // btrfs shows its own device number
		h.Disk = blockdev.Of(n)
	}
}

// follow updates the record from the mount table. It returns false if the device number now belongs to another device.
func (h *heldMount) follow(mounts []mtab.Mount) bool {
	was := h.Device.Mount
	if was == nil {
		if m := mtab.On(h.Point, mounts); m != nil && h.Started {
			h.attach(*m)
		}
		return !h.Disk.Replaced()
	}
	for _, m := range mounts {
		if m.ID == was.ID && h.Device.wasMountedAs(m) && (m.Point == h.Point || h.renamedTo(m)) {
			h.Point = m.Point
			return m.Major != blockdev.LoopMajor || !h.Disk.Replaced() // a real disk may get a new serial while it is mounted
		}
	}
	return !h.Disk.Replaced()
}

// renamedTo reports whether the mount has moved because a parent directory was renamed. Its ID is no proof, because the
// kernel reuses IDs immediately.
func (h *heldMount) renamedTo(m mtab.Mount) bool {
	if m.Parent != h.Device.Mount.Parent || filepath.Base(m.Point) != filepath.Base(h.Point) {
		return false
	}
	if h.Disk.Number == 0 {
		return true // it would not be found in any other way
	}
	now, err := filepath.EvalSymlinks(h.Point)
	return err != nil || now == m.Point
}

// wasMountedAs compares a mount with the recorded one.
func (d device) wasMountedAs(m mtab.Mount) bool {
	was := d.Mount
	if m.Major != was.Major || m.Minor != was.Minor || m.Type != was.Type {
		return false
	}
	if d.Block || d.Loop {
		return m.Major != 0 || m.ID == was.ID || m.Source == was.Source
	}
	return m.Source == was.Source && (m.Root == was.Root || m.ID == was.ID) // the source of a bind mount can be renamed
}

// A sight is the result of one probe of a file system.
type sight struct {
	finding
	r      executor.Resource // with the mount point that the kernel shows
	held   heldMount
	mounts []mtab.Mount
	// lingers is set if the file system is in none of this node's mount tables, but is not gone.
	lingers error
	// noDevice is set if this node has no record of the file system, and the device's name does not resolve.
	noDevice error
}

func (s *sight) see(r executor.Resource, h heldMount) (mounted bool) {
	f := *r.FileSystem
	f.MountPoint, r.FileSystem = h.Point, &f
	if h.ReadOnly {
		f.Options += ",ro"
	}
	s.r, s.held, s.finding = r, h, find(s.mounts, h.Device, r)
	return len(s.here)+len(s.elsewhere) > 0
}

// look finds the file system by its record. It resolves the names only if the recorded object is gone, or there is no
// record.
func (x *FileSystems) look(ctx context.Context, r executor.Resource) (s sight, err error) {
	if r.FileSystem == nil {
		return s, errors.New("internal error: the resource has no file system")
	}
	if err := x.atWork(r); err != nil {
		return s, err
	}
	key := mountKey(r.FileSystem)
	defer x.held.Lock(key)()
	old, recorded, err := x.held.Load(key)
	if err != nil {
		return s, err
	}
	if s.mounts, err = mtab.Read("self"); err != nil {
		return s, err
	}
	if h := old; h.Point != "" {
		if h.follow(s.mounts) {
			if !s.see(r, h) {
				s.lingers = lingering(ctx, &s)
			}
			if len(s.here) > 0 && s.here[0].ID != h.mountID() { // mounted again by hand
				h.attach(s.here[0])
			}
			if len(s.here)+len(s.elsewhere) > 0 || s.lingers != nil {
				if h != old {
					x.held.Save(key, h)
				}
				return s, nil
			}
		}
		x.held.Save(key, heldMount{})
	}
	h := heldMount{Point: pointOf(r.FileSystem, s.mounts), ReadOnly: mtab.HasOption(r.FileSystem.Options, "ro")}
	h.Device, s.noDevice = x.deviceOf(ctx, r)
	switch mounted := s.see(r, h) && s.noDevice == nil; {
	case mounted && len(s.here) > 0:
		h.attach(s.here[0])
	case !recorded && executor.TenureOf(ctx) == executor.Inherited && h.inherit(&s, r.FileSystem):
		s.noDevice = nil
	case mounted:
		h.attach(s.elsewhere[0])
		h.Device.Mount = nil // only the disk is known
	default:
		return s, nil
	}
	x.held.Save(key, h)
	s.see(r, h)
	return s, nil
}

func (h *heldMount) mountID() int {
	if h.Device.Mount == nil {
		return -1
	}
	return h.Device.Mount.ID
}

// inherit finds a mount made by a daemon that kept no records, after one of its names has moved. The log says that this
// node has the file system, so it is the mount on its mount point, or else the only mount of its device.
func (h *heldMount) inherit(s *sight, f *cluster.FileSystem) bool {
	d, m := &h.Device, mtab.On(h.Point, s.mounts)
	if s.noDevice == nil && len(s.elsewhere) == 1 && m == nil && h.Point != f.MountPoint {
		m = &s.elsewhere[0]
		h.Point = m.Point
	} else if m == nil || !d.Bind && f.Type != "auto" && !sameType(f.Type, m.Type) {
		return false
	} else {
		_, fromDisk := blockdev.NumberAt(m.Source)
		*d = device{Path: m.Source, Bind: d.Bind, Loop: d.Loop, Block: d.Block || s.noDevice != nil && !d.Bind && (fromDisk || m.Major != 0)}
	}
	h.attach(*m)
	d.Rdev = h.Disk.Number
	return true
}

// lingering explains why a file system that this node has unmounted is not gone yet. The kernel writes to the disk as
// long as anything refers to the file system.
func lingering(ctx context.Context, s *sight) error {
	h, name := &s.held, s.r.FileSystem.Name
	if h.Disk.Number == 0 {
		return nil
	}
	for _, pid := range blockdev.OtherNamespaces() {
		mounts, _ := mtab.Read(pid) // the process may have exited
		for _, m := range mounts {
			if !h.Device.is(m, s.r.FileSystem) {
				continue
			}
			if _, shared := ownerAt(s.r, m.Point, mounts); !shared {
				return fmt.Errorf("file system %s is unmounted here but still mounted in the mount namespace of process %s (%s), so it is "+
					"still in use. End that process; for the cluster it %w", name, pid, blockdev.CommandOf(pid), executor.ErrStuck)
			}
		}
	}
	// Nodes that run as containers share a kernel. There, a disk that this node never acquired is in use by its real
	// holder.
	foreign := !h.Started && executor.TenureOf(ctx) == executor.Foreign
	if len(s.sharers) > 0 || foreign || !h.Disk.HasFileSystem(ctx, h.Device.Path) {
		return nil
	}
	return fmt.Errorf("file system %s is unmounted here, but the kernel still uses its device %s (for a container, or for processes that "+
		"have files open since it was unmounted lazily): %w", name, h.Device.Path, executor.ErrStuck)
}

// cover returns the mount that covers the file system or one of its parent directories, or nil.
func (s *sight) cover() *mtab.Mount {
	switch {
	case len(s.here) == 0:
		return nil
	case s.covered:
		return s.other
	}
	return mtab.Hider(s.here[0], s.mounts)
}

// Strayed reports which names of a mounted file system no longer resolve to it.
func (x *FileSystems) Strayed(ctx context.Context, r executor.Resource) []string {
	s, err := x.look(ctx, r)
	if err != nil || len(s.here) == 0 {
		return nil
	}
	var out []string
	f, d, point := r.FileSystem, s.held.Device, s.held.Point
	switch now, err := x.deviceOf(ctx, r); {
	case err != nil:
		out = append(out, fmt.Sprintf("%s cannot be found any more, while %s is mounted on %s (%v)", f.Device, d.Path, point, err))
	case now.Block && now.Rdev != d.Rdev, !now.Block && (now.Dev != d.Dev || now.Ino != d.Ino):
		out = append(out, fmt.Sprintf("%s now leads to %s, which is not what was mounted on %s (%s)", f.Device, now.Path, point, s.here[0].Source))
	}
	if now, err := resolvePoint(f.MountPoint, s.mounts); err != nil {
		out = append(out, err.Error())
	} else if now != point {
		out = append(out, fmt.Sprintf("the file system is mounted on %s, but the path %s now leads to %s", point, f.MountPoint, now))
	}
	if c := s.cover(); c != nil {
		out = append(out, fmt.Sprintf("%s is mounted on %s and hides the file system", c.Source, c.Point))
	}
	return out
}
