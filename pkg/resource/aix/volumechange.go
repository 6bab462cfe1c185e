package aix

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/lvm"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

var _ executor.VolumeManager = (*VolumeGroups)(nil)

// Borrow implements executor.VolumeManager.
func (x *VolumeGroups) Borrow(ctx context.Context, r executor.Resource) error {
	if executor.Proof(ctx) != "" || r.VolumeGroup.Mode == cluster.VolumeGroupEnhanced { // both would add -O
		return fmt.Errorf("volume group %s can be changed only while its group is online", r.Name)
	}
	if res := x.Start(context.WithValue(ctx, ownerLives{}, true), r); res.Status != executor.Running {
		return errors.New(res.Detail)
	}
	return nil
}

// Refresh implements executor.VolumeManager.
func (x *VolumeGroups) Refresh(ctx context.Context, r executor.Resource) {
	if known, _ := x.known(ctx, r); known && x.Probe(ctx, r).Status == executor.Stopped {
		x.refresh(ctx, r)
	}
}

// ChangeVolume implements executor.VolumeManager.
func (x *VolumeGroups) ChangeVolume(ctx context.Context, r executor.Resource, c *lvm.VolumeChange) error {
	if seen := x.Probe(ctx, r); seen.Status != executor.Running {
		return errors.New(seen.Detail)
	}
	defer x.rememberSizes(ctx, r)
	volumes, err := x.volumes(ctx, r)
	if err != nil {
		return err
	}
	disks, err := x.diskNames(ctx, r, c.Disks)
	if err != nil {
		return err
	}
	switch c.Op {
	case lvm.AddVolume:
		_, err := x.makeVolume(ctx, r, c.Name, strconv.Itoa(c.Partitions), c.Flags, disks)
		return err
	case lvm.AddPool:
		return x.must(ctx, r, "chpv", append([]string{"-p", c.Name}, disks...)...)
	case lvm.DeletePool:
		return x.deletePool(ctx, r, c.Name)
	case lvm.DeleteGroup:
		return x.deleteLogs(ctx, r, volumes)
	case lvm.AddFileSystem:
		if c.Bytes > 0 {
			return x.makeWithVolume(ctx, r, c.Name, c.MountPoint, c.Bytes, fileSystemFlags(c.Flags, volumes))
		}
	default:
	}
	// The name must be that of this volume group, whatever another node has believed.
	at := slices.IndexFunc(volumes, func(lv lvInfo) bool { return lv.name == c.Name })
	if at < 0 {
		return fmt.Errorf("volume group %s has no logical volume %s", r.Name, c.Name)
	}
	return x.changeExisting(ctx, r, c, volumes[at], volumes)
}

func (x *VolumeGroups) changeExisting(ctx context.Context, r executor.Resource, c *lvm.VolumeChange, lv lvInfo, volumes []lvInfo) error {
	switch raw := c.Op == lvm.DeleteVolume || c.Op == lvm.AddFileSystem; {
	case raw && strings.HasPrefix(lv.point, "/"):
		return fmt.Errorf("logical volume %s has the file system %s. To remove both: clmgr delete file_system %[2]s", lv.name, lv.point)
	case raw && lv.open:
		return fmt.Errorf("logical volume %s is in use", lv.name)
	case raw && lv.kind == "jfs2log" && slices.ContainsFunc(volumes, func(other lvInfo) bool { return strings.HasPrefix(other.point, "/") }):
		return fmt.Errorf("logical volume %s may be the log of a file system", lv.name)
	case c.Op == lvm.DeleteVolume:
		return x.must(ctx, r, "rmlv", "-f", lv.name)
	case c.Op == lvm.AddFileSystem:
		return x.format(ctx, r, lv.name, c.MountPoint, fileSystemFlags(c.Flags, volumes))
	case lv.point != c.MountPoint:
		return fmt.Errorf("logical volume %s does not have the file system %s", lv.name, c.MountPoint)
	case c.Op == lvm.ExtendFileSystem:
		_, err := x.sys.FileSystems().grow(ctx, one(r, stanza{device: "/dev/" + lv.name, point: lv.point}), executor.Growth{Bytes: c.Bytes, More: c.More})
		return err
	}
	return x.deleteFileSystem(ctx, r, lv, c.Spare)
}

// must runs a command that changes the volume group.
func (x *VolumeGroups) must(ctx context.Context, r executor.Resource, command string, args ...string) error {
	if o := x.change(ctx, r, command, command, args...); o.Err != nil {
		return fmt.Errorf("%s %s: %w", command, strings.Join(args, " "), failed(o))
	}
	return nil
}

// diskNames returns this node's names for disks of the volume group.
func (x *VolumeGroups) diskNames(ctx context.Context, r executor.Resource, ids []string) (names []string, err error) {
	own, err := x.ownDisks(ctx, r)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		at := slices.IndexFunc(own, func(p pvInfo) bool { return p.pvid == id && p.group == r.Name })
		if at < 0 {
			return nil, fmt.Errorf("the disk %s is not in volume group %s. To add it: clmgr extend volume_group %[2]s PHYSICAL_VOLUMES=%[1]s", id, r.Name)
		}
		names = append(names, own[at].disk)
	}
	return names, nil
}

// fileSystemFlags adds the mount guard. Without a log it asks for an inline one, because the name that crfs would choose
// for a new log may be taken on another node.
func fileSystemFlags(flags []lvm.VolumeFlag, volumes []lvInfo) []string {
	args := append(lvm.Arguments(flags), "-a", "mountguard=yes")
	if !slices.ContainsFunc(flags, func(f lvm.VolumeFlag) bool { return f.Letter == "p" }) {
		args = append(args, "-p", "rw")
	}
	if !slices.ContainsFunc(flags, func(f lvm.VolumeFlag) bool { return strings.HasPrefix(f.Value, "logname=") }) &&
		!slices.ContainsFunc(volumes, func(lv lvInfo) bool { return lv.kind == "jfs2log" }) {
		args = append(args, "-a", "logname=INLINE")
	}
	return args
}

// deleteFileSystem ends no process: a file system that is busy stays.
func (x *VolumeGroups) deleteFileSystem(ctx context.Context, r executor.Resource, lv lvInfo, spare lvm.Spare) error {
	if lv.open && spare != "" && !isEmpty(lv.point) || !lv.open && spare == lvm.SpareFiles {
		return fmt.Errorf("%s may have data, and was kept. To delete it with all its files: clmgr -f delete file_system %[1]s DESTROY=yes", lv.point)
	}
	if err := x.Unmake(ctx, r, lv.name, lv.point, true); err != nil {
		return err
	}
	if lv.open {
		if err := x.must(ctx, r, "umount", lv.point); err != nil {
			return err
		}
	}
	return x.Unmake(ctx, r, lv.name, lv.point, false)
}

// isEmpty reports whether a mounted file system is known to be as crfs has made it.
func isEmpty(point string) bool {
	entries, err := os.ReadDir(point)
	if err == nil && len(entries) == 1 && entries[0].Name() == "lost+found" {
		entries, err = os.ReadDir(point + "/lost+found")
	}
	return err == nil && len(entries) == 0
}

func (x *VolumeGroups) deletePool(ctx context.Context, r executor.Resource, name string) error {
	var disks []string
	for disk, pool := range parsePools(x.sys.ask(ctx, r, "lsvg", "-L", "-P", r.Name).Output) {
		if pool == name {
			disks = append(disks, disk)
		}
	}
	if slices.Sort(disks); len(disks) == 0 {
		return fmt.Errorf("volume group %s has no mirror pool %s", r.Name, name)
	}
	return x.must(ctx, r, "chpv", append([]string{"-P"}, disks...)...)
}

func (x *VolumeGroups) deleteLogs(ctx context.Context, r executor.Resource, volumes []lvInfo) error {
	if slices.ContainsFunc(volumes, func(lv lvInfo) bool { return lv.kind != "jfs2log" }) {
		return nil
	}
	for _, lv := range volumes {
		if err := x.must(ctx, r, "rmlv", "-f", lv.name); err != nil {
			return err
		}
	}
	return nil
}
