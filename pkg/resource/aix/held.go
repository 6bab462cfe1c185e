package aix

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Resources that this node has acquired are identified by a record, not by resolving their names again; see
// executor.Holdings. A volume group needs no record, because AIX cannot rename one that is varied on.

var (
	_ executor.Tracker = (*FileSystems)(nil)
	_ executor.Tracker = (*RawDisks)(nil)
	_ executor.Tracker = (*Exports)(nil)
)

// A heldMount is a logical volume and its mount point, with all links resolved. An open logical volume keeps its name.
// The zero value means that this node had the file system and no longer has it.
type heldMount struct {
	Device string `json:"device"`
	Point  string `json:"point"`
	// ReadOnly is set if the definition asked for it at mount time. Other options take effect at the next start.
	ReadOnly bool `json:"read_only,omitempty"`
}

func mountKey(f *cluster.FileSystem) string { return f.Device + " on " + f.MountPoint }

func named(f *cluster.FileSystem) heldMount {
	return heldMount{Device: behind(f.Device), Point: placeOf(f), ReadOnly: contains(optionsOf(f.Options), "ro")}
}

func (x *FileSystems) record(f *cluster.FileSystem, h heldMount) {
	defer x.sys.mounts.Lock(mountKey(f))()
	x.sys.mounts.Save(mountKey(f), h)
}

// identify returns the mount to look for in the mount table: the recorded device while it is mounted, otherwise the one
// that the names resolve to. The caller has locked the record.
func (x *FileSystems) identify(ctx context.Context, f *cluster.FileSystem, all []mounted) (heldMount, error) {
	inTable := func(h heldMount) bool {
		return h.Device != "" && slices.ContainsFunc(all, func(m mounted) bool {
			return m.node == "" && (m.device == h.Device || m.device == f.Device || behind(m.device) == h.Device)
		})
	}
	old, recorded, err := x.sys.mounts.Load(mountKey(f))
	if err != nil || inTable(old) {
		return old, err
	}
	h := named(f)
	if !inTable(h) && !recorded && executor.TenureOf(ctx) == executor.Inherited {
		// A daemon without records mounted it, and the name has moved since.
		if at := slices.IndexFunc(all, func(m mounted) bool { return m.node == "" && m.point == h.Point }); at >= 0 {
			h.Device = all[at].device
		}
	}
	if inTable(h) {
		x.sys.mounts.Save(mountKey(f), h)
	} else if old != (heldMount{}) {
		x.sys.mounts.Save(mountKey(f), heldMount{})
	}
	return h, nil
}

// Strayed reports which names of a mounted file system no longer resolve to it.
func (x *FileSystems) Strayed(_ context.Context, r executor.Resource) []string {
	f := r.FileSystem
	if isRemote(f) {
		return nil
	}
	h, _, _ := x.sys.mounts.Load(mountKey(f)) // the probe reports any error
	if _, err := safepath.ResolveBeneath(f.MountPoint, func(p string) bool { return p == h.Point }); err != nil {
		return []string{err.Error()}
	}
	if now := named(f); h.Device != "" && (h.Device != now.Device || h.Point != now.Point) {
		return []string{fmt.Sprintf("%s is mounted on %s, but the definition now leads to %s on %s", h.Device, h.Point, now.Device, now.Point)}
	}
	return nil
}

// A heldDisk is the disk that an application was given.
type heldDisk struct {
	Disk    string `json:"disk"`
	Strayed bool   `json:"strayed,omitempty"` // it had another PVID, or none, at the last check
}

func diskKey(r executor.Resource) string { return r.Disk.Name + " from " + r.Disk.Device }

// identify returns the disk that was given to the application, as long as the node has it. The PVID is not enough: a
// copy of the disk has the same one, and a database may overwrite it. It returns nil if the disk is not on this node.
func (x *RawDisks) identify(ctx context.Context, r executor.Resource, all []pvInfo) (*pvInfo, error) {
	defer x.sys.disks.Lock(diskKey(r))()
	old, recorded, err := x.sys.disks.Load(diskKey(r))
	if err != nil {
		return nil, err
	}
	target, _ := os.Readlink(x.link(r))
	named := slices.IndexFunc(all, func(p pvInfo) bool { return p.pvid == r.Disk.Device })
	for i := range all {
		p := &all[i]
		if named >= 0 && p.pvid != "" && p.pvid != r.Disk.Device {
			continue // it is another disk, even if it has the old name
		}
		// The link outlives a boot, after which the disks may have other names. So by itself it proves nothing.
		linked := !recorded && target == x.device(p) && (p.pvid == r.Disk.Device || executor.TenureOf(ctx) == executor.Inherited)
		if linked || recorded && p.disk == old.Disk {
			if h := (heldDisk{Disk: p.disk, Strayed: p.pvid != r.Disk.Device}); h != old {
				x.sys.disks.Save(diskKey(r), h)
			}
			return p, nil
		}
	}
	if named >= 0 {
		return &all[named], nil
	}
	return nil, nil
}

func (x *RawDisks) forget(r executor.Resource) {
	defer x.sys.disks.Lock(diskKey(r))()
	x.sys.disks.Forget(diskKey(r))
}

// Strayed reports that the application's disk has lost its PVID.
func (x *RawDisks) Strayed(_ context.Context, r executor.Resource) []string {
	if h, _, _ := x.sys.disks.Load(diskKey(r)); h.Strayed {
		return []string{fmt.Sprintf("the application has %s, which no longer has the PVID %s", h.Disk, r.Disk.Device)}
	}
	return nil
}

// directory returns the directory that is exported for the resource, or else the configured name.
func (x *Exports) directory(r executor.Resource) string {
	dir, _, _ := x.sys.exports.Load(r.Export.Directory) // the probe reports any error
	return cmp.Or(dir, r.Export.Directory)
}

// Strayed reports that the export's path no longer leads to the exported directory.
func (x *Exports) Strayed(_ context.Context, r executor.Resource) []string {
	name := r.Export.Directory
	if _, err := safepath.Resolve(name); err != nil {
		return []string{err.Error()}
	}
	if dir := x.directory(r); dir != name && dir != behind(name) {
		return []string{fmt.Sprintf("%s is exported, but the path %s now leads to %s", dir, name, behind(name))}
	}
	return nil
}
