package reconfig

import (
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// The classes of parts, as the definition's order calls them.
const (
	classAddress     = "service_ip"
	classApplication = "application_controller"
	classExport      = "nfs_export"
	classFileSystem  = "file_system"
	classRawDisk     = "raw_disk"
	classVolumeGroup = "volume_group"
)

// partsOf lists a group's parts on a node in acquisition order. It returns nil if the group is not defined.
func partsOf(d *cluster.Definition, group, node string) []*Part {
	if d == nil || d.Group(group) == nil {
		return nil
	}
	g := d.GroupOn(group, node)
	var out []*Part
	for _, t := range d.Things(g) {
		p := &Part{Thing: t, From: d}
		p.step.Class, p.step.Name, _ = strings.Cut(t.Name, " ")
		switch p.step.Class {
		case "application":
			p.step.Class = classApplication
		case classFileSystem:
			p.files = d.FileSystem(p.step.Name)
		case classExport:
			p.export = d.NFSExport(p.step.Name)
		}
		out = append(out, p)
	}
	rank := func(p *Part) int { return g.Phase(p.step.Class) }
	if g.Ordered() {
		steps := slices.Concat(d.Stages(g)...)
		rank = func(p *Part) int { return slices.Index(steps, p.step) }
	}
	slices.SortStableFunc(out, func(a, b *Part) int { return rank(a) - rank(b) })
	return out
}

func (p *Part) isApplication() bool { return p.step.Class == classApplication }

func (p *Part) isStorage() bool {
	return p.files != nil || slices.Contains([]string{classVolumeGroup, classRawDisk, cluster.FileSystemsOf}, p.step.Class)
}

// relations says which parts of one group use which.
type relations struct {
	group       *cluster.ResourceGroup
	readdressed bool // an address takes the place of another
	parts       []*Part
}

// uses reports whether p needs o, which the group acquires earlier or later. The definition does not say which files an application opens,
// so it is taken to use all storage that comes before it.
func (r relations) uses(p, o *Part, earlier bool) bool {
	switch {
	case p.Fate == Gone && o.Fate == Added, p.Fate == Added && o.Fate == Gone:
		return false // they never coexist
	case p.isApplication() && o.isStorage() && earlier, p.liesIn(o):
		return true
	case p.isApplication() && o.step.Class == classAddress && o.Fate != Kept && earlier && r.readdressed:
		return true
	case p.step.Class == classAddress && earlier && r.isExportedAnew(o):
		return true // a client that finds the address without the export is told that its files are gone
	}
	return r.ordered(p, o)
}

// isExportedAnew reports whether the part is the old or the new export of a directory that stays exported.
func (r relations) isExportedAnew(p *Part) bool {
	return p.export != nil && p.Fate != Kept && slices.ContainsFunc(r.parts, func(o *Part) bool {
		return o.export != nil && o.Fate != Kept && o.Fate != p.Fate && o.export.Directory == p.export.Directory
	})
}

// readdressed reports whether the group loses one address and gains another. Applications bind to addresses when they
// start, so they need a restart to serve the new one. Merely adding, removing or relabelling an address leaves them
// alone.
func readdressed(parts []*Part) bool {
	only := func(fate, other Fate) bool {
		return slices.ContainsFunc(parts, func(p *Part) bool {
			return p.step.Class == classAddress && p.Fate == fate &&
				!slices.ContainsFunc(parts, func(o *Part) bool { return o.Fate == other && o.Holds == p.Holds })
		})
	}
	return only(Gone, Added) && only(Added, Gone)
}

// ordered reports whether the group says, with AFTER or SERIAL, that p comes after o.
func (r relations) ordered(p, o *Part) bool {
	for name, after := range r.group.After {
		if p.isCalled(name) && slices.ContainsFunc(after, o.isCalled) {
			return true
		}
	}
	first := slices.IndexFunc(r.group.Serial, o.isCalled)
	return first >= 0 && first < slices.IndexFunc(r.group.Serial, p.isCalled)
}

func (p *Part) isCalled(name string) bool {
	return name == p.step.Name || name == p.step.Class+"/"+p.step.Name
}

// liesIn reports whether a file system or an export is, or may be, stored on the other part.
func (p *Part) liesIn(o *Part) bool {
	switch {
	case p.files != nil && o.files != nil:
		return p.files.Needs(o.files)
	case p.files != nil && o.step.Class == classVolumeGroup:
		return mayBeOn(p.files, o.step.Name)
	case p.step.Class == cluster.FileSystemsOf:
		return o.step == cluster.Step{Class: classVolumeGroup, Name: p.step.Name}
	case p.export != nil && o.files != nil:
		return inside(p.export.Directory, o.files.MountPoint)
	}
	return p.export != nil && o.step.Class == cluster.FileSystemsOf // only the node knows where those are mounted
}

// mayBeOn reports whether the file system's device may be a logical volume of the volume group. Only LVM's own names say which volume
// group it is; a UUID, a label or a name on AIX may belong to any.
func mayBeOn(f *cluster.FileSystem, volumeGroup string) bool {
	if name, ok := strings.CutPrefix(f.Device, "/dev/mapper/"); ok {
		return strings.HasPrefix(name, strings.ReplaceAll(volumeGroup, "-", "--")+"-")
	}
	if name, ok := strings.CutPrefix(f.Device, "/dev/"); ok {
		dir, _, nested := strings.Cut(name, "/")
		return !nested || dir == volumeGroup || dir == "disk"
	}
	return strings.HasPrefix(f.Device, "UUID=") || strings.HasPrefix(f.Device, "LABEL=")
}

// mayHoldProgram reports whether the storage may hold a file needed to start or stop the application.
func mayHoldProgram(storage *Part, a *cluster.ApplicationController) bool {
	if storage.files == nil {
		return storage.step.Class == cluster.FileSystemsOf
	}
	return a.Agent != "" || inside(a.StartScript, storage.files.MountPoint) || inside(a.StopScript, storage.files.MountPoint)
}

func inside(path, directory string) bool {
	return path == directory || strings.HasPrefix(path, strings.TrimSuffix(directory, "/")+"/")
}
