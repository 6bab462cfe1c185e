package powerha

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/lvm"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/cspoc"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/define"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// PowerHA names a file system by its mount point. Here it needs an object only if a group lists it.

const longestName, longestVolumeName = 60, 15

func isMountPoint(name string) bool { return strings.HasPrefix(name, "/") }

// mountedOn returns the name of the only file system with this mount point, or "".
func mountedOn(d *cluster.Definition, point string) string {
	list := slices.DeleteFunc(slices.Clone(d.FileSystems), func(f cluster.FileSystem) bool { return f.MountPoint != path.Clean(point) })
	if len(list) != 1 {
		return ""
	}
	return list[0].Name
}

// adopt returns the name of the object for a file system of AIX, and defines it if there is none.
func adopt(d *cluster.Definition, v *lvm.LogicalVolume) string {
	if at := slices.IndexFunc(d.FileSystems, func(f cluster.FileSystem) bool { return f.MountPoint == v.MountPoint && f.Device == "/dev/"+v.Name }); at >= 0 {
		return d.FileSystems[at].Name
	}
	name := freeName(path.Base(v.MountPoint), longestName, func(name string) bool { return d.FileSystem(name) != nil })
	d.FileSystems = append(d.FileSystems, cluster.FileSystem{Name: name, Device: "/dev/" + v.Name, MountPoint: v.MountPoint, Type: v.Type})
	d.Defaults()
	return name
}

// addFileSystem leaves to our own command what that can do: a plain file system for a running group that lists its own.
func addFileSystem(ctx context.Context, s *session.Session, t *grammar.Target, own command) error {
	special := has(s, "LOGICAL_VOLUME") || fileSystemFlags.given(s)
	at := slices.IndexFunc(s.Set, func(a attribute.Assignment) bool { return strings.EqualFold(a.Attribute, "VOLUME_GROUP") })
	if !special && (at < 0 || has(s, "PHYSICAL_VOLUMES", "RESOURCE_GROUP", "DEVICE")) {
		return own(ctx, s, t)
	}
	if !special {
		st, err := s.Look(ctx, nil, nil)
		if err != nil || !st.Cluster.OnAIX {
			return own(ctx, s, t)
		}
		d, err := editable(ctx, s)
		if err != nil {
			return err
		}
		if g := ownerOf(d, s.Set[at].Value); g != nil && !g.AllFileSystems && st.Group(g.Name) != nil && len(st.Group(g.Name).OnlineOn()) > 0 {
			return own(ctx, s, t)
		}
	}
	c, err := newFileSystem(s, t)
	if err != nil {
		return err
	}
	x, err := openStorage(ctx, s, t.WhatOf(""))
	if err != nil {
		return err
	}
	return x.addFileSystem(ctx, t, c)
}

// newFileSystem takes the words for AIX out of the command, and leaves those of the definition.
func newFileSystem(s *session.Session, t *grammar.Target) (c *lvm.VolumeChange, err error) {
	c = &lvm.VolumeChange{Op: lvm.AddFileSystem}
	c.VolumeGroup, _ = s.Take("VOLUME_GROUP")
	c.Name, _ = s.Take("LOGICAL_VOLUME")
	if a := valueOf(s, t, "MOUNT_POINT"); a != nil {
		c.MountPoint, _ = s.Take(a.Attribute)
	}
	if isMountPoint(t.Name()) {
		c.MountPoint = path.Clean(t.Name())
	}
	if c.Flags, err = fileSystemFlags.take(s); err != nil {
		return nil, err
	}
	if options, _ := s.Take("OPTIONS"); options != "" {
		c.Flags = append(c.Flags, lvm.VolumeFlag{Letter: "a", Value: "options=" + strings.ReplaceAll(options, "all", "nodev,nosuid")})
	}
	if c.Name != "" && !has(s, "UNITS") {
		s.Take("SIZE_PER_UNIT") // clients send it always
	}
	if c.Bytes, _, err = define.NewSize(s); err != nil {
		return nil, err
	}
	switch kind, _ := s.Take("TYPE"); {
	case !slices.Contains([]string{"", "enhanced", "jfs2"}, strings.ToLower(kind)):
		return nil, exit.Fail(exit.Incorrect, "TYPE=%s: Holdfast creates only JFS2; use TYPE=enhanced. Nothing was done", console.Printable(kind))
	case has(s, "PHYSICAL_VOLUMES", "RESOURCE_GROUP", "DEVICE"):
		return nil, exit.Fail(exit.Incorrect, "%s: these attributes need an existing volume group, and no DEVICE. To create one: clmgr add volume_group "+
			"NAME NODES=... PHYSICAL_VOLUMES=...", t.WhatOf(""))
	case c.MountPoint == "":
		return nil, exit.Fail(exit.Missing, "%s: MOUNT_POINT is missing; nothing was done", t.WhatOf(""))
	case c.Name == "" && c.Bytes == 0:
		return nil, exit.Fail(exit.Missing, "%s: its size is missing, for example SIZE=10G; nothing was done", t.WhatOf(""))
	}
	return c, t.KnownAttributes(s.Set)
}

// place finds the volume group of a new file system, and the name of its logical volume.
func (x *storage) place(t *grammar.Target, c *lvm.VolumeChange) (*volumeGroup, error) {
	if x.taken[c.MountPoint] {
		return nil, exit.Fail(exit.Failed, "%s: a node has a file system on %s already; nothing was done", x.what, c.MountPoint)
	}
	if c.Name == "" {
		c.Name = freeName(path.Base(t.Name()), longestVolumeName, func(name string) bool { return x.taken[name] })
		return x.group(c.VolumeGroup)
	}
	g, v, err := x.volume(c.Name)
	if err != nil {
		return nil, err
	}
	switch megabytes := int64(v.Partitions) * int64(g.PartitionMegabytes); {
	case c.VolumeGroup != "" && c.VolumeGroup != g.Name:
		return nil, exit.Fail(exit.Incorrect, "%s: logical volume %s is in %s; leave VOLUME_GROUP out. Nothing was done", x.what, c.Name, g.Name)
	case megabytes > 0 && c.Bytes > megabytes<<20:
		return nil, exit.Fail(exit.Incorrect, "%s: logical volume %s has only %d MiB; nothing was done. Leave the size out, and then run: "+
			"clmgr extend file_system %s SIZE=%dM", x.what, c.Name, megabytes, c.MountPoint, (c.Bytes+1<<20-1)>>20)
	case c.Bytes > 0 && c.Bytes != megabytes<<20:
		x.s.Notice("the size has no effect, because a file system fills its logical volume %s", c.Name)
	}
	c.Bytes = 0
	return g, nil
}

func (x *storage) addFileSystem(ctx context.Context, t *grammar.Target, c *lvm.VolumeChange) error {
	g, err := x.place(t, c)
	if err != nil {
		return err
	}
	sentence := fmt.Sprintf("file system %s was created on logical volume %s of volume group %s", c.MountPoint, c.Name, g.Name)
	owner := ownerOf(x.def, g.Name)
	if owner == nil || owner.AllFileSystems {
		if len(x.s.Set) > 0 {
			return exit.Fail(exit.Incorrect, "%s: %s needs a group that lists its file systems; nothing was done", x.what, strings.ToUpper(x.s.Set[0].Attribute))
		}
		return x.do(ctx, g, c, sentence)
	}
	list := func(d *cluster.Definition) error {
		name := adopt(d, &lvm.LogicalVolume{Name: c.Name, MountPoint: c.MountPoint, Type: "jfs2"})
		if err := grammar.ClassNamed("resource_group").Modify(d, owner.Name, []attribute.Assignment{{Attribute: "FILESYSTEM", Op: attribute.OpAdd, Value: name}}); err != nil {
			return err
		}
		if own := x.s.Set; !isMountPoint(t.Name()) {
			return t.Class.Modify(d, name, append(slices.Clone(own), attribute.Assignment{Attribute: "NAME", Value: t.Name()}))
		}
		return t.Class.Modify(d, name, x.s.Set)
	}
	trial := x.def.Clone()
	if err := list(trial); err != nil {
		return err
	}
	if err := session.Problems(trial); err != nil {
		return err
	}
	c.VolumeGroup = g.Name
	if _, err := x.change(ctx, g.best, c); err != nil {
		return err
	}
	x.s.Began = time.Now()
	if err := change(ctx, x.s, x.what, sentence+", and added to group "+owner.Name, list); err != nil {
		return fmt.Errorf("%w\nThe file system was created. To use it: clmgr modify resource_group %s FILESYSTEM+=%s", err, owner.Name, c.MountPoint)
	}
	return nil
}

// byName replaces the mount points in the command by the names of their objects.
func byName(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if !slices.ContainsFunc(t.Names, isMountPoint) {
		return nil
	}
	d, err := editable(ctx, s)
	if err != nil {
		return err
	}
	for i, name := range t.Names {
		t.Names[i] = cmp.Or(mountedOn(d, name), name)
	}
	return nil
}

func modifyFileSystem(ctx context.Context, s *session.Session, t *grammar.Target, own command) error {
	if !has(s, "UNITS", "SIZE_PER_UNIT") {
		if err := byName(ctx, s, t); err != nil {
			return err
		}
		return own(ctx, s, t)
	}
	more := slices.ContainsFunc(s.Set, func(a attribute.Assignment) bool { return strings.HasPrefix(a.Value, "+") })
	bytes, _, err := define.NewSize(s)
	if err != nil {
		return err
	}
	if len(s.Set) > 0 || s.PlanOnly || s.Stage || t.Name() == "" {
		return exit.Fail(exit.Incorrect, "%s: UNITS needs a name, and changes the disks at once, so it takes no other attribute, no --plan and no --stage", t.WhatOf(""))
	}
	set(s, "SIZE", phrase.If(more, "+")+strconv.FormatInt((bytes+1<<20-1)>>20, 10)+"M")
	return extendFileSystem(ctx, s, t, cspoc.ExtendFileSystem)
}

// extendFileSystem also extends one of AIX that no group lists.
func extendFileSystem(ctx context.Context, s *session.Session, t *grammar.Target, own command) error {
	typed := t.Name()
	if err := byName(ctx, s, t); err != nil {
		return err
	}
	if st, err := s.Look(ctx, nil, nil); !isMountPoint(typed) || err != nil || !st.Cluster.OnAIX {
		return own(ctx, s, t)
	}
	if d, err := editable(ctx, s); err != nil || len(d.Users("file_system", t.Name())) > 0 {
		return own(ctx, s, t)
	}
	size, _ := s.Take("SIZE")
	text, more := strings.CutPrefix(strings.TrimSpace(size), "+")
	bytes, ok := cspoc.ParseSize(text)
	if !ok {
		return exit.Fail(exit.Incorrect, "%s needs SIZE with a unit (M, G or T), such as SIZE=+10G; nothing was done", t.WhatOf(""))
	}
	x, err := openStorage(ctx, s, t.WhatOf(""))
	if err != nil {
		return err
	}
	g, v, err := x.volume(typed)
	if err != nil {
		return err
	}
	return x.do(ctx, g, &lvm.VolumeChange{Op: lvm.ExtendFileSystem, Name: v.Name, MountPoint: v.MountPoint, Bytes: bytes, More: more},
		"file system "+v.MountPoint+" has "+text+phrase.If(more, " more"))
}

// deleteFileSystems destroys a file system of AIX that is named by its mount point, as PowerHA does. Our own command keeps
// the data, and somebody may have meant that. So files go only with DESTROY=yes, or in PowerHA's dialect.
func deleteFileSystems(ctx context.Context, s *session.Session, t *grammar.Target, own command) error {
	if !slices.ContainsFunc(t.Names, isMountPoint) {
		return own(ctx, s, t)
	}
	st, err := s.Look(ctx, nil, nil)
	if err != nil {
		return err
	}
	d, err := editable(ctx, s)
	if err != nil {
		return err
	}
	typed := slices.Clone(s.Set)
	destroy, given, err := takeDestroy(s)
	if err != nil {
		return err
	}
	if !st.Cluster.OnAIX || given && !destroy || mountedOn(d, t.Name()) != "" && !destroy && !speaksPowerHA(d) {
		if err := byName(ctx, s, t); err != nil {
			return err
		}
		s.Set = typed
		return own(ctx, s, t)
	}
	if len(t.Names) > 1 {
		return exit.Fail(exit.Incorrect, "%s: name one mount point at a time; nothing was done", t.What())
	}
	x, err := openStorage(ctx, s, t.WhatOf(""))
	if err != nil {
		return err
	}
	return x.deleteFileSystem(ctx, t, destroy)
}

func (x *storage) deleteFileSystem(ctx context.Context, t *grammar.Target, destroy bool) error {
	g, v, err := x.volume(t.Name())
	if err != nil {
		return err
	}
	c := &lvm.VolumeChange{Op: lvm.DeleteFileSystem, Name: v.Name, MountPoint: v.MountPoint, Spare: lvm.SpareFiles}
	question, name := "This deletes the file system "+v.MountPoint+" with all its data.", mountedOn(x.def, v.MountPoint)
	switch {
	case destroy || speaksPowerHA(x.def) && (x.s.Force || name != "" && v.Open): // after its object is gone, it is not mounted any more
		c.Spare, err = "", x.s.Sure(question, x.what)
	case speaksPowerHA(x.def):
		c.Spare, err = lvm.SpareMountedFiles, x.s.Consent(ctx, question, x.what)
	}
	if err != nil {
		return err
	}
	if at := slices.IndexFunc(x.def.NFSExports, func(e cluster.NFSExport) bool {
		return strings.HasPrefix(e.Directory+"/", v.MountPoint+"/") && len(x.def.Users("nfs_export", e.Name)) > 0
	}); at >= 0 {
		return exit.Fail(exit.Failed, "%s: it is exported; nothing was done. First run: clmgr -f delete nfs_export %s", x.what, x.def.NFSExports[at].Name)
	}
	if name != "" {
		if err := change(ctx, x.s.Quiet(), x.what, "", func(d *cluster.Definition) error { return t.Class.Delete(d, name, true) }); err != nil {
			return err
		}
	}
	return x.do(ctx, g, c, fmt.Sprintf("file system %s and its logical volume %s were deleted", v.MountPoint, v.Name))
}
