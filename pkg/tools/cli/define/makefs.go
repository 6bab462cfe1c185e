package define

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/go-units"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/cspoc"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// NewFileSystemAttrs are the arguments that create a file system rather than just define one.
var NewFileSystemAttrs = []grammar.Argument{
	{"VOLUME_GROUP", "volume_group", "create the file system in this volume group, on a new logical volume with the name of the file system. " +
		"This happens on the node that runs the group of the volume group. The file system is then added to that group. Without " +
		"VOLUME_GROUP, DEVICE names an existing device"},
	{"PHYSICAL_VOLUMES", "path,...", "with VOLUME_GROUP: first create the volume group from these unused disks (clmgr query physical_volume " +
		"TYPE=available lists them). Use a name that is the same on all nodes: a path below /dev/disk/by-id or /dev/mapper, or on AIX the " +
		"PVID. A name such as hdisk3 works if it is the same disk on all nodes"},
	{"RESOURCE_GROUP", "group", "with PHYSICAL_VOLUMES: the group that gets the volume group. It must be online"},
	{"SIZE", "10G", "with VOLUME_GROUP: the size (M, G or T, of 1024 each)"},
	{"UNITS", "n", "with VOLUME_GROUP: the size in units of SIZE_PER_UNIT, as in PowerHA"},
	{"SIZE_PER_UNIT", "megabytes|gigabytes|512bytes", "the unit of UNITS (default megabytes)"},
}

// AddFileSystem defines a file system, creating it first if its volume group is named.
func AddFileSystem(ctx context.Context, s *session.Session, t *grammar.Target) error {
	volumes, made := s.Take("VOLUME_GROUP")
	disks, fresh := s.Take("PHYSICAL_VOLUMES")
	group, grouped := s.Take("RESOURCE_GROUP")
	bytes, sized, err := NewSize(s)
	switch {
	case err != nil:
		return err
	case fresh != grouped || fresh && !made:
		return exit.Fail(exit.Missing, "%s: a new volume group needs VOLUME_GROUP, PHYSICAL_VOLUMES and RESOURCE_GROUP", t.What())
	case !made && sized:
		return exit.Fail(exit.Missing, "%s: a size needs VOLUME_GROUP, because it is for a new file system. To make an existing one larger, use "+
			"clmgr extend file_system", t.What())
	case !made:
		return AddObject(ctx, s, t)
	case !sized:
		return exit.Fail(exit.Missing, "%s: SIZE is missing; set the size of the new file system, for example SIZE=10G", t.What())
	case slices.ContainsFunc(s.Set, func(a attribute.Assignment) bool { return strings.EqualFold(a.Attribute, "DEVICE") }):
		return exit.Fail(exit.Incorrect, "%s: DEVICE and VOLUME_GROUP cannot be used together. Use DEVICE for an existing file system, "+
			"VOLUME_GROUP for a new one", t.What())
	}
	if name := t.Name(); strings.HasPrefix(name, "/") { // PowerHA's name of a file system is its mount point
		t.Names = []string{path.Base(name)}
		s.Set = append(s.Set, attribute.Assignment{Attribute: "MOUNT_POINT", Value: name})
	}
	n := api.NewFileSystem{Name: t.Name(), VolumeGroup: volumes, Bytes: bytes, Group: group, Disks: cluster.SplitList(disks)}
	for i := range s.Set {
		switch a := &s.Set[i]; {
		case strings.EqualFold(a.Attribute, "TYPE") && strings.EqualFold(a.Value, "enhanced"):
			a.Value = "" // PowerHA's word for the system's default type
		case strings.EqualFold(a.Attribute, "TYPE"):
			n.Type = a.Value
		case strings.EqualFold(a.Attribute, "MOUNT_POINT") || strings.EqualFold(a.Attribute, "MOUNTPOINT"):
			n.MountPoint = a.Value
		}
	}
	if n.Disks, err = cspoc.SameDisks(ctx, s, t.What()+" "+n.Name, n.Disks); err != nil {
		return err
	}
	return makeFileSystem(ctx, s, t, n)
}

// NewSize takes SIZE, or UNITS and SIZE_PER_UNIT.
func NewSize(s *session.Session) (int64, bool, error) {
	size, sized := s.Take("SIZE")
	count, counted := s.Take("UNITS")
	unit, united := s.Take("SIZE_PER_UNIT")
	switch {
	case sized && counted:
		return 0, false, exit.Fail(exit.Incorrect, "SIZE and UNITS cannot be used together")
	case united && !counted:
		return 0, false, exit.Fail(exit.Missing, "SIZE_PER_UNIT needs UNITS")
	case counted:
		n, err := strconv.ParseInt(strings.TrimSpace(count), 10, 64)
		of := map[string]int64{"": 1 << 20, "m": 1 << 20, "megabytes": 1 << 20, "g": 1 << 30, "gigabytes": 1 << 30, "512bytes": 512}[strings.ToLower(unit)]
		if err != nil || n <= 0 || of == 0 || n > api.MaxStorageBytes/of {
			return 0, false, exit.Fail(exit.Incorrect, "UNITS=%s SIZE_PER_UNIT=%s: use a whole number, and megabytes, gigabytes or 512bytes", console.Printable(count), console.Printable(unit))
		}
		return n * of, true, nil
	case sized:
		n, ok := cspoc.ParseSize(size)
		if !ok {
			return 0, false, exit.Fail(exit.Incorrect, "SIZE=%s: use a number with a unit (M, G or T, of 1024 each), for example SIZE=10G", console.Printable(size))
		}
		return n, true, nil
	}
	return 0, false, nil
}

// makeFileSystem creates the file system where its volume group is active, then adds it to the definition. It creates
// nothing that the definition would reject.
func makeFileSystem(ctx context.Context, s *session.Session, t *grammar.Target, n api.NewFileSystem) error {
	what := t.What() + " " + n.Name
	def, _, err := s.Definition(ctx)
	if err != nil {
		return err
	}
	fresh := len(n.Disks) > 0
	at := slices.IndexFunc(def.ResourceGroups, func(g cluster.ResourceGroup) bool {
		return fresh && g.Name == n.Group || !fresh && slices.Contains(g.VolumeGroups, n.VolumeGroup)
	})
	switch {
	case fresh && at < 0:
		return exit.Fail(exit.NotFound, "%s: there is no resource group %s; nothing was done", what, console.Printable(n.Group))
	case at < 0:
		return exit.Fail(exit.NotFound, "%s: no resource group has a volume group %s; nothing was done", what, console.Printable(n.VolumeGroup))
	case def.ResourceGroups[at].AllFileSystems:
		return exit.Fail(exit.Failed, "%s: group %s uses all file systems of its volume groups (FILESYSTEM=ALL), as the nodes list them. Create "+
			"this one on the node that runs the group, and add it to /etc/fstab or /etc/filesystems on each node; nothing was done", what, def.ResourceGroups[at].Name)
	}
	group := def.ResourceGroups[at].Name
	define := func(device string) func(d *cluster.Definition) error {
		return func(d *cluster.Definition) error {
			if err := t.Class.Add(d, n.Name, append(slices.Clone(s.Set), attribute.Assignment{Attribute: "DEVICE", Value: device})); err != nil {
				return err
			}
			g := d.Group(group)
			if g == nil || g.AllFileSystems {
				return exit.Fail(exit.Failed, "someone else has just changed group %s; try again", group)
			}
			if fresh {
				var has []attribute.Assignment
				if api.IsPVID(n.Disks[0]) { // lets a node find it that does not know it yet
					has = []attribute.Assignment{{Attribute: "PHYSICAL_VOLUMES", Value: strings.Join(n.Disks, ",")}}
				}
				if err := grammar.ClassNamed("volume_group").Add(d, n.VolumeGroup, has); err != nil {
					return err
				}
				g = d.Group(group)
				g.VolumeGroups = append(g.VolumeGroups, n.VolumeGroup)
			}
			g.FileSystems = append(g.FileSystems, n.Name)
			return nil
		}
	}
	if err := t.KnownAttributes(s.Set); err != nil {
		return err
	}
	if err := define("/dev/" + n.VolumeGroup + "/" + n.Name)(def); err != nil {
		return err
	}
	if err := session.Problems(def); err != nil {
		return err
	}
	op, err := s.Remote(ctx, what, api.RemoteRequest{Make: &n, Timeout: api.MaxRemoteTimeout})
	if err != nil {
		return err
	}
	if err := s.RemoteEnd(what, &op); err != nil {
		return err
	}
	made := op.Nodes[0]
	reply, err := s.Edit(ctx, what, define(made.Device))
	if err == nil && reply.Refused != "" {
		err = exit.Fail(exit.Failed, "%s", reply.Refused)
	}
	if err != nil {
		return exit.Fail(exit.Failed, "%w\nThe file system was created on %s, but is not in the definition. To add it, run clmgr add file_system "+
			"%s DEVICE=%s MOUNT_POINT=%s. Then add it to FILESYSTEM of group %s, and a new volume group to its VOLUME_GROUP", err, made.Device, n.Name, made.Device, n.MountPoint, group)
	}
	return s.Changed(ctx, what, reply, fmt.Sprintf("file system %s (%s on %s) was created on node %s and added to group %s", n.Name, units.BytesSize(float64(n.Bytes)), made.Device,
		made.Node, group))
}

// ExtendVolumeGroup adds disks to a volume group on the node where it is active.
func ExtendVolumeGroup(ctx context.Context, s *session.Session, t *grammar.Target) error {
	disks, _ := s.Take("PHYSICAL_VOLUMES")
	c := api.StorageChange{VolumeGroup: t.Name(), Disks: cluster.SplitList(disks)}
	if len(c.Disks) == 0 {
		return exit.Fail(exit.Missing, "%s: PHYSICAL_VOLUMES is missing; name the disks for the volume group", t.WhatOf(""))
	}
	var err error
	if c.Disks, err = cspoc.SameDisks(ctx, s, t.WhatOf(""), c.Disks); err != nil {
		return err
	}
	op, err := s.Remote(ctx, t.WhatOf(""), api.RemoteRequest{Storage: &c, Timeout: api.MaxRemoteTimeout})
	if err != nil {
		return err
	}
	if s.Form == session.FormJSON {
		return s.RemoteJSON(&op)
	}
	if len(op.Failed()) == 0 {
		fmt.Fprintf(s.Out, "volume group %s now has %s more on node %s\n", console.Printable(c.VolumeGroup), console.Count(len(c.Disks), "disk"), op.Nodes[0].Node)
	}
	return s.RemoteEnd(t.WhatOf(""), &op)
}

// DeleteFileSystems removes file systems from the definition. With DESTROY it also destroys one on disk.
func DeleteFileSystems(ctx context.Context, s *session.Session, t *grammar.Target) error {
	destroy := false
	if v, ok := s.Take("DESTROY"); ok {
		var err error
		if destroy, err = cluster.ParseBool(v); err != nil {
			return exit.Fail(exit.Incorrect, "%s: DESTROY=%s: use yes or no", t.What(), console.Printable(v))
		}
	}
	if !destroy {
		return DeleteObjects(ctx, s, t)
	}
	if len(t.Names) != 1 {
		return exit.Fail(exit.Missing, "%s: DESTROY=yes works with one file system at a time", t.What())
	}
	what := t.What() + " " + t.Name()
	def, _, err := s.Definition(ctx)
	if err != nil {
		return err
	}
	o, group, err := oldFileSystem(def, t.Name())
	if err != nil {
		return exit.Fail(exit.Failed, "%s: %w; nothing was done", what, err)
	}
	if s.Stage || def.Settings.Staged() {
		return exit.Fail(exit.Failed, "%s: DESTROY=yes does not work with staged changes, because the file system stays in use until the sync. "+
			"Delete it without DESTROY, run clmgr sync cluster, then remove the logical volume yourself; nothing was done", what)
	}
	look := *o
	look.Look = true
	op, err := s.Remote(ctx, what, api.RemoteRequest{Destroy: &look}) // before anything is changed
	if err == nil {
		err = s.RemoteEnd(what, &op)
	}
	if err != nil {
		return err
	}
	if err := s.Sure(fmt.Sprintf("This deletes the file system %s (%s) with all its data.", t.Name(), o.MountPoint), what); err != nil {
		return err
	}
	reply, err := s.Edit(ctx, what, func(d *cluster.Definition) error {
		if g := d.Group(group); g != nil { // it leaves this group; any other reference blocks the deletion
			g.FileSystems = slices.DeleteFunc(g.FileSystems, func(f string) bool { return f == t.Name() })
		}
		return t.Class.Delete(d, t.Name(), false)
	})
	if err != nil {
		return err
	}
	if err := s.Changed(ctx, what, reply, "file system "+t.Name()+" was removed from the definition"); err != nil {
		return exit.Fail(exit.StatusOf(err), "%w\nThe file system itself was not deleted", err)
	}
	op, err = s.Remote(ctx, what, api.RemoteRequest{Destroy: o, Timeout: api.MaxRemoteTimeout})
	if err == nil {
		err = s.RemoteEnd(what, &op)
	}
	if err != nil {
		return exit.Fail(exit.StatusOf(err), "%w\nThe file system was removed from the definition, but its logical volume still exists. To "+
			"delete it, run lvremove %s/%s", err, o.VolumeGroup, o.Name)
	}
	fmt.Fprintf(s.Out, "its logical volume %s/%s was deleted\n", o.VolumeGroup, o.Name)
	return nil
}

// oldFileSystem finds the logical volume of a file system, in a volume group of its resource group.
func oldFileSystem(def *cluster.Definition, name string) (*api.OldFileSystem, string, error) {
	f := def.FileSystem(name)
	if f == nil {
		return nil, "", fmt.Errorf("there is no file system %s", console.Printable(name))
	}
	for i := range def.ResourceGroups {
		g := &def.ResourceGroups[i]
		if !slices.Contains(g.FileSystems, name) {
			continue
		}
		o := &api.OldFileSystem{MountPoint: f.MountPoint}
		part := strings.Split(strings.TrimPrefix(f.Device, "/dev/"), "/")
		switch {
		case strings.HasPrefix(f.Device, "/dev/") && len(part) == 2 && slices.Contains(g.VolumeGroups, part[0]):
			o.VolumeGroup, o.Name = part[0], part[1]
		case strings.HasPrefix(f.Device, "/dev/") && len(part) == 1 && len(g.VolumeGroups) == 1: // AIX
			o.VolumeGroup, o.Name = g.VolumeGroups[0], part[0]
		default:
			return nil, "", fmt.Errorf("its device %s is not a logical volume in a volume group of %s (/dev/VOLUME_GROUP/NAME); delete it yourself", f.Device, g.Name)
		}
		return o, g.Name, nil
	}
	return nil, "", fmt.Errorf("file system %s belongs to no resource group, so the cluster does not know which node may write to it", name)
}
