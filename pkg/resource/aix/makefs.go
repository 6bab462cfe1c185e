package aix

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/lvm"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

var _ executor.Maker = (*VolumeGroups)(nil)

// Make creates a logical volume with a JFS2 on it. The other nodes learn of both when they take over the volume group
// (refresh).
func (x *VolumeGroups) Make(ctx context.Context, r executor.Resource, n executor.NewFileSystem) (string, error) {
	g := r.VolumeGroup
	if g == nil {
		return "", errMissing("volume group")
	}
	if n.Type != "" && n.Type != "jfs2" {
		return "", fmt.Errorf("a file system of type %s cannot be created on AIX; use jfs2", n.Type)
	}
	if len(n.Disks) > 0 { // the caller creates the volume group first, because all nodes must import it; see executor.Sharer
		return "", errMissing("existing volume group")
	}
	if err := x.sys.need("mklv", "crfs", "rmlv"); err != nil {
		return "", err
	}
	if seen := x.Probe(ctx, r); seen.Status != executor.Running {
		return "", fmt.Errorf("no file system was created in volume group %s: %s", g.Name, seen.Detail)
	}
	if err := x.makeWithVolume(ctx, r, n.Name, n.MountPoint, n.Bytes, []string{"-p", "rw"}); err != nil {
		return "", err
	}
	return "/dev/" + n.Name, nil
}

// makeWithVolume leaves no logical volume behind if the file system cannot be made. flags go to crfs.
func (x *VolumeGroups) makeWithVolume(ctx context.Context, r executor.Resource, name, point string, bytes int64, flags []string) error {
	megabytes := (bytes + 1<<20 - 1) >> 20 // mklv allocates whole partitions
	pooled, err := x.makeVolume(ctx, r, name, strconv.FormatInt(megabytes, 10)+"M", []lvm.VolumeFlag{{Letter: "t", Value: "jfs2"}}, nil)
	if err != nil {
		return err
	}
	if pooled && !slices.ContainsFunc(flags, func(f string) bool { return strings.HasPrefix(f, "logname=") }) {
		flags = append(flags, "-a", "logname=INLINE") // a log that crfs finds or makes may lie in one pool only
	}
	if err = x.format(ctx, r, name, point, flags); err == nil {
		return nil
	}
	if ctx.Err() != nil {
		return fmt.Errorf("%w; the logical volume %s was left without a file system: remove it (rmlv) before you try again", err, name)
	}
	if o := x.sys.do(ctx, r, "rmlv", "rmlv", "-f", name); o.Err != nil {
		err = fmt.Errorf("%w; the logical volume %s was left without a file system: %w", err, name, failed(o))
	}
	return err
}

func (x *VolumeGroups) format(ctx context.Context, r executor.Resource, name, point string, flags []string) error {
	if o := x.sys.do(ctx, r, "crfs", "crfs", append([]string{"-v", "jfs2", "-d", name, "-m", point, "-A", "no"}, flags...)...); o.Err != nil {
		return fmt.Errorf("create a file system on %s: %w", name, failed(o))
	}
	return nil
}

// Unmake removes a file system with its logical volume and its entry in the node's table.
func (x *VolumeGroups) Unmake(ctx context.Context, r executor.Resource, name, mountPoint string, look bool) error {
	g := r.VolumeGroup
	if g == nil {
		return errMissing("volume group")
	}
	if seen := x.Probe(ctx, r); seen.Status != executor.Running {
		return fmt.Errorf("nothing was removed from volume group %s: %s", g.Name, seen.Detail)
	}
	o := x.sys.ask(ctx, r, "lsfs", "-c", mountPoint)
	list, err := parseStanzas(o.Output)
	if err != nil {
		return fmt.Errorf("find the file system on %s: %w", mountPoint, failed(o))
	}
	if !slices.ContainsFunc(list, func(s stanza) bool { return s.point == mountPoint && s.device == "/dev/"+name }) {
		return fmt.Errorf("nothing was removed because /etc/filesystems of this node has no file system on /dev/%s at %s", name, mountPoint)
	}
	if look {
		return nil
	}
	if o := x.sys.do(ctx, r, "rmfs", "rmfs", mountPoint); o.Err != nil {
		return fmt.Errorf("remove the file system %s: %w", mountPoint, failed(o))
	}
	return nil
}
