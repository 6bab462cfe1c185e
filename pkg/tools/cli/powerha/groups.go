package powerha

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/lvm"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// A groupEdit is one add or modify of a resource group. It changes the assignments, and defines the objects that they
// name and that AIX knows.
type groupEdit struct {
	s      *session.Session
	t      *grammar.Target
	before cluster.ResourceGroup // empty for a new one

	volumeGroups []cluster.VolumeGroup
	rawDisks     []cluster.RawDisk
	fileSystems  []lvm.LogicalVolume
	// needed has the volume groups of the file systems that the command names by their mount points.
	needed []string
	onAIX  bool
	ask    func() (*inventory, error)
}

func editGroup(ctx context.Context, s *session.Session, t *grammar.Target, own command) error {
	if t.Name() == "" || t.Action.Name == "modify" && len(s.Set) == 0 {
		return own(ctx, s, t)
	}
	d, err := editable(ctx, s)
	if err != nil {
		return err
	}
	e, nfs := &groupEdit{s: s, t: t}, takeNFS(s)
	e.ask = sync.OnceValues(func() (*inventory, error) { return askInventory(ctx, s, t.WhatOf("")) })
	if g := d.Group(t.Name()); g != nil {
		e.before = *g
	} else if t.Action.Name == "modify" {
		if len(s.Set) == 0 {
			set(s, "NAME", t.Name())
		}
		return own(ctx, s, t) // it says that there is none
	}
	short := slices.ContainsFunc(s.Set, func(a attribute.Assignment) bool { return t.Class.Attribute(a.Attribute) == nil })
	if t.Action.Name == "add" && valueOf(s, t, "NODES") == nil && !short {
		set(s, "NODES", strings.Join(d.ServingNodes(), ","))
		s.Notice("%s has all nodes, with %s as its home node", t.Name(), d.ServingNodes()[0])
	}
	if valueOf(s, t, "VOLUME_GROUP") != nil || valueOf(s, t, "FILESYSTEM") != nil || valueOf(s, t, "RAW_DISK") != nil {
		if nfs.onAIX, err = e.translateStorage(ctx, d, short); err != nil {
			return err
		}
	}
	if err := nfs.prepare(ctx, s, d, t.Name()); err != nil {
		return err
	}
	e.onAIX = nfs.onAIX
	s.Amend = func(d *cluster.Definition, change func(*cluster.Definition) error) error {
		e.define(d)
		if err := change(d); err != nil {
			return err
		}
		name := t.Name()
		if at := slices.IndexFunc(s.Set, func(a attribute.Assignment) bool { return strings.EqualFold(a.Attribute, "NAME") }); at >= 0 && d.Group(name) == nil {
			name = strings.TrimSpace(s.Set[at].Value)
		}
		e.settle(d, name)
		if err := e.checkExports(d, name, nfs); err != nil {
			return err
		}
		return nfs.apply(d, name)
	}
	return own(ctx, s, t)
}

// define adds the objects that the definition lacks.
func (e *groupEdit) define(d *cluster.Definition) {
	for _, v := range e.volumeGroups {
		if d.VolumeGroup(v.Name) == nil {
			d.VolumeGroups = append(d.VolumeGroups, v)
		}
	}
	for _, r := range e.rawDisks {
		if d.RawDisk(r.Name) == nil {
			d.RawDisks = append(d.RawDisks, r)
		}
	}
	for i := range e.fileSystems {
		adopt(d, &e.fileSystems[i])
	}
}

// settle gives the group the volume groups of its file systems. In PowerHA's dialect nobody knows of the objects for
// file systems, so those that the group has dropped go too.
func (e *groupEdit) settle(d *cluster.Definition, group string) {
	for _, name := range e.needed {
		if g := d.Group(group); g != nil && ownerOf(d, name) == nil {
			g.VolumeGroups = append(g.VolumeGroups, name)
		}
	}
	if e.onAIX && speaksPowerHA(d) {
		deleteUnused(d, "file_system", e.before.FileSystems)
	}
}

// checkExports refuses a new export outside the group's file systems, because a typing error would fail its next start.
func (e *groupEdit) checkExports(d *cluster.Definition, group string, nfs *nfsWords) error {
	g, dirs := d.Group(group), slices.Concat(nfs.list("EXPORT_FILESYSTEM", nil), nfs.list("EXPORT_FILESYSTEM_V4", nil))
	if g == nil || len(dirs) == 0 || g.AllFileSystems && !e.onAIX {
		return nil
	}
	points, err := e.mountPoints(d, g)
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		if !slices.ContainsFunc(points, func(point string) bool { return strings.HasPrefix(path.Clean(dir)+"/", point+"/") }) &&
			!slices.ContainsFunc(d.NFSExports, func(x cluster.NFSExport) bool { return x.Directory == path.Clean(dir) }) {
			return exit.Fail(exit.NotFound, "%s is in no file system of group %s%s; nothing was changed", console.Printable(dir), group, cluster.DidYouMean(dir, points))
		}
	}
	return nil
}

func (e *groupEdit) mountPoints(d *cluster.Definition, g *cluster.ResourceGroup) (points []string, err error) {
	for _, name := range g.FileSystems {
		if f := d.FileSystem(name); f != nil {
			points = append(points, f.MountPoint)
		}
	}
	if !g.AllFileSystems {
		return points, nil
	}
	inv, err := e.ask()
	if err != nil {
		return nil, err
	}
	for _, v := range inv.shared() {
		for _, lv := range v.Volumes {
			if lv.MountPoint != "" && slices.Contains(g.VolumeGroups, v.Name) {
				points = append(points, lv.MountPoint)
			}
		}
	}
	return points, nil
}

// fileSystemAt returns the name of the object for a mount point of AIX.
func (e *groupEdit) fileSystemAt(d *cluster.Definition, point string) (string, error) {
	inv, err := e.ask()
	if err != nil {
		return "", err
	}
	name := mountedOn(d, point)
	g, v, err := inv.volume(point)
	if err != nil && name != "" {
		return name, nil //nolint:nilerr // the definition has one that is on no logical volume
	} else if err != nil {
		return "", err
	}
	if owner := ownerOf(d, g.Name); owner != nil && owner.Name != e.t.Name() {
		return "", exit.Fail(exit.Dependency, "%s is in volume group %s, which belongs to group %s; nothing was changed", point, g.Name, owner.Name)
	}
	e.volumeGroups = append(e.volumeGroups, cluster.VolumeGroup{Name: g.Name, PhysicalVolumes: g.Disks})
	e.needed, e.fileSystems = append(e.needed, g.Name), append(e.fileSystems, *v)
	return adopt(d, v), nil
}

// each replaces the elements of a list in the command.
func (e *groupEdit) each(name string, replace func(element string) (string, error)) (err error) {
	for i := range e.s.Set {
		a := &e.s.Set[i]
		if c := e.t.Class.Attribute(a.Attribute); c == nil || c.Name != name {
			continue
		}
		list := cluster.SplitList(a.Value)
		for k := range list {
			if list[k], err = replace(list[k]); err != nil {
				return err
			}
		}
		a.Value = strings.Join(list, ",")
	}
	return nil
}

// translateStorage works on a copy of the definition, which it changes as define will.
func (e *groupEdit) translateStorage(ctx context.Context, d *cluster.Definition, short bool) (onAIX bool, err error) {
	st, err := e.s.Look(ctx, nil, nil)
	if err != nil {
		return false, err
	}
	onAIX = st.Cluster.OnAIX
	err = errors.Join(
		e.each("VOLUME_GROUP", func(name string) (string, error) {
			if !onAIX || d.VolumeGroup(name) != nil {
				return name, nil
			}
			inv, err := e.ask()
			if err != nil {
				return "", err
			}
			g, err := inv.group(name)
			if err == nil {
				e.volumeGroups = append(e.volumeGroups, cluster.VolumeGroup{Name: name, PhysicalVolumes: g.Disks})
			}
			return name, err
		}),
		e.each("FILESYSTEM", func(point string) (string, error) {
			removes := valueOf(e.s, e.t, "FILESYSTEM").Op == attribute.OpRemove
			if !onAIX || !isMountPoint(point) || removes {
				return cmp.Or(mountedOn(d, point), point), nil
			}
			return e.fileSystemAt(d, point)
		}),
		e.each("RAW_DISK", func(id string) (string, error) {
			if at := slices.IndexFunc(d.RawDisks, func(r cluster.RawDisk) bool { return r.Device == id }); at >= 0 && d.RawDisk(id) == nil {
				return d.RawDisks[at].Name, nil
			}
			if onAIX && api.IsPVID(id) {
				e.rawDisks = append(e.rawDisks, cluster.RawDisk{Name: id, Device: id})
			}
			return id, nil
		}))
	if err == nil && !short {
		e.defaultFileSystems(onAIX)
	}
	return onAIX, err
}

// defaultFileSystems gives a group all file systems with a new volume group, as PowerHA does, and takes them away with
// its last one.
func (e *groupEdit) defaultFileSystems(onAIX bool) {
	volumes, named := valueOf(e.s, e.t, "VOLUME_GROUP"), valueOf(e.s, e.t, "FILESYSTEM")
	if named != nil && (named.Value != "" || named.Op != "") {
		return
	}
	if volumes == nil {
		if onAIX && named != nil && len(e.before.VolumeGroups) > 0 {
			named.Value = "ALL"
			tellOfAll(e.s, e.t.Name())
		}
		return
	}
	list, had := cluster.SplitList(volumes.Value), e.before.VolumeGroups
	outside := func(list, other []string) bool {
		return slices.ContainsFunc(list, func(name string) bool { return !slices.Contains(other, name) })
	}
	switch removes := volumes.Op == attribute.OpRemove; {
	case e.before.AllFileSystems && named == nil && (removes && !outside(had, list) || volumes.Op == "" && len(list) == 0):
		set(e.s, "FILESYSTEM", "")
	case !onAIX || removes || len(list) == 0:
	case named != nil:
		named.Value = "ALL"
		tellOfAll(e.s, e.t.Name())
	case outside(list, had) && len(e.before.FileSystems) == 0 && !e.before.AllFileSystems:
		set(e.s, "FILESYSTEM", "ALL")
		tellOfAll(e.s, e.t.Name())
	}
}

func tellOfAll(s *session.Session, group string) {
	s.Notice("%s gets FILESYSTEM=ALL, as in PowerHA: it mounts every file system of its volume groups. To mount none, use FILESYSTEM=NONE", group)
}
