package linux

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"github.com/holdfast-ha/holdfast/pkg/platform/fileattr"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

var _ executor.Maker = (*VolumeGroups)(nil)

// forceArgs make mkfs overwrite existing data without asking. On a volume with tagNew, that data comes from an
// unfinished mkfs.
var forceArgs = map[string][]string{"ext2": {"-q", "-F"}, "ext3": {"-q", "-F"}, "ext4": {"-q", "-F"}, "xfs": {"-q", "-f"}, "btrfs": {"-q", "-f"}}

// Make creates a logical volume with a file system on it. LVM allocates only space that no other logical volume has,
// and only for the host with the volume group's system ID.
func (x *VolumeGroups) Make(ctx context.Context, r executor.Resource, n executor.NewFileSystem) (string, error) {
	g := r.VolumeGroup
	if g == nil {
		return "", errNoGroup
	}
	n.Type = cmp.Or(n.Type, "ext4")
	force, known := forceArgs[n.Type]
	if !known {
		return "", fmt.Errorf("a file system of type %s cannot be created; use ext4, xfs, btrfs, ext3 or ext2", n.Type)
	}
	if _, err := x.find("mkfs." + n.Type); err != nil { // before anything is created
		return "", err
	}
	if len(n.Disks) > 0 {
		if err := x.create(ctx, r, n.Disks); err != nil {
			return "", err
		}
		device, err := x.makeIn(ctx, r, n, force)
		if err != nil && ctx.Err() == nil {
			x.uncreate(ctx, r, n.Disks)
		} else if err != nil {
			err = fmt.Errorf("%w; the new volume group was left and is unused: remove it (vgremove %s) before you try again", err, g.Name)
		}
		return device, err
	}
	if seen, v := x.readState(ctx, r); seen.Status != executor.Running || v == nil {
		return "", fmt.Errorf("no file system was created in volume group %s: %s", g.Name, seen.Detail)
	}
	return x.makeIn(ctx, r, n, force)
}

func (x *VolumeGroups) makeIn(ctx context.Context, r executor.Resource, n executor.NewFileSystem, force []string) (string, error) {
	g := r.VolumeGroup
	v, err := x.again(ctx, r)
	if err != nil {
		return "", err
	}
	device, volume := "/dev/"+g.Name+"/"+n.Name, g.Name+"/"+n.Name
	old := v.volume(n.Name)
	if old != nil && !old.unfinished() {
		return "", fmt.Errorf("volume group %s has a logical volume %s already, which was not changed; to use its file system, set DEVICE=%s",
			g.Name, n.Name, device)
	}
	if old == nil {
		o := x.lvm(ctx, r, "lvcreate", "", "lvcreate", "--yes", "--wipesignatures", "y", "--addtag", tagNew, "--size", strconv.FormatInt(n.Bytes, 10)+"b",
			"--name", n.Name, g.Name)
		now, err := x.again(ctx, r)
		if err == nil && now.volume(n.Name) == nil {
			err = fmt.Errorf("create the logical volume %s%s", volume, said(o))
		}
		if err != nil {
			return "", err
		}
	}
	o := x.command(ctx, r, "mkfs", "mkfs."+n.Type, append(append([]string{}, force...), device)...)
	if o.Err == nil {
		x.label(ctx, r, device, n.MountPoint)
		o = x.lvm(ctx, r, "lvchange", "", "lvchange", "--deltag", tagNew, volume)
	}
	if o.Err == nil {
		return device, nil
	}
	err = fmt.Errorf("create a file system of type %s on %s: %w", n.Type, device, lastSaid(o))
	if ctx.Err() == nil {
		x.unmake(ctx, r, volume)
	}
	return "", err
}

// label gives a new file system its SELinux label. Only confined services need one, so a failure is left to the
// verification.
func (x *VolumeGroups) label(ctx context.Context, r executor.Resource, device, point string) {
	if !fileattr.SELinuxEnabled() {
		return
	}
	if o := x.command(ctx, r, "label", "unshare", fileattr.LabelArgs(device, point)...); o.Err != nil {
		x.log.Warn("the new file system has no SELinux label", "device", device, "cause", lastSaid(o).Error())
	}
}

// unmake removes a logical volume that nobody has used.
func (x *VolumeGroups) unmake(ctx context.Context, r executor.Resource, volume string) {
	if o := x.lvm(ctx, r, "lvremove", "", "lvremove", "--yes", volume); o.Err != nil {
		x.log.Warn("a logical volume without a file system was left; the next attempt uses it", "logical_volume", volume, "cause", lastSaid(o).Error())
	}
}

// create creates a volume group. LVM asks before overwriting a disk with existing data, gets no answer, and refuses.
func (x *VolumeGroups) create(ctx context.Context, r executor.Resource, disks []string) error {
	g := r.VolumeGroup
	if _, err := x.systemID(ctx, r); err != nil { // without a system ID it would have no owner
		return err
	}
	if v, err := x.report(ctx, r); err != nil || v != nil {
		if err == nil {
			err = fmt.Errorf("volume group %s exists already and was not changed; to use it, add it to the definition (clmgr add volume_group %s) and to its resource group", g.Name, g.Name)
		}
		return err
	}
	o := x.lvm(ctx, r, "vgcreate", "", append([]string{"vgcreate", g.Name}, disks...)...)
	v, err := x.report(ctx, r)
	if err == nil && v == nil {
		err = fmt.Errorf("create volume group %s%s", g.Name, said(o))
	}
	if err == nil {
		x.neverAtBoot(ctx, r, v)
	}
	return err
}

// uncreate removes a new volume group after a failure, along with LVM's labels on its disks.
func (x *VolumeGroups) uncreate(ctx context.Context, r executor.Resource, disks []string) {
	o := x.lvm(ctx, r, "vgremove", "", "vgremove", "--yes", r.VolumeGroup.Name)
	if o.Err == nil {
		o = x.lvm(ctx, r, "pvremove", "", append([]string{"pvremove", "--yes"}, disks...)...)
	}
	if o.Err != nil {
		x.log.Warn("a volume group that was created for a failed file system could not be removed completely", "volume_group", r.VolumeGroup.Name, "cause", lastSaid(o).Error())
	}
}

// Unmake removes a logical volume. LVM refuses one that is open.
func (x *VolumeGroups) Unmake(ctx context.Context, r executor.Resource, name, _ string, look bool) error {
	g := r.VolumeGroup
	if g == nil {
		return errNoGroup
	}
	seen, v := x.readState(ctx, r)
	switch {
	case seen.Status != executor.Running || v == nil:
		return fmt.Errorf("nothing was removed from volume group %s: %s", g.Name, seen.Detail)
	case v.volume(name) == nil && look:
		return fmt.Errorf("volume group %s has no logical volume %s", g.Name, name)
	case v.volume(name) == nil:
		return nil
	case len(v.wanted()) == 1 && v.wanted()[0].Name == name:
		return fmt.Errorf("%s is the last logical volume of volume group %s, which cannot be activated without one; remove the volume group from its resource group first, "+
			"then remove the logical volume by hand (vgremove)", name, g.Name)
	case look:
		return nil
	}
	o := x.lvm(ctx, r, "lvremove", "", "lvremove", "--yes", g.Name+"/"+name)
	now, err := x.again(ctx, r)
	if err == nil && now.volume(name) != nil {
		err = fmt.Errorf("remove the logical volume %s/%s%s", g.Name, name, said(o))
	}
	return err
}

// AddDisks extends the volume group. As in create, LVM refuses a disk with existing data.
func (x *VolumeGroups) AddDisks(ctx context.Context, r executor.Resource, disks []string) error {
	g := r.VolumeGroup
	if g == nil {
		return errNoGroup
	}
	seen, v := x.readState(ctx, r)
	if seen.Status != executor.Running || v == nil {
		return fmt.Errorf("no disks were added to volume group %s: %s", g.Name, seen.Detail)
	}
	o := x.lvm(ctx, r, "vgextend", "", append([]string{"vgextend", g.Name}, disks...)...)
	now, err := x.again(ctx, r)
	if err == nil && len(now.disks) < len(v.disks)+len(disks) {
		err = fmt.Errorf("add disks to volume group %s: it has %s%s", g.Name, plural(len(now.disks), "disk", "disks"), said(o))
	}
	return err
}
