package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// The order inside a group. By default it is PowerHA's: the mirrored disk, raw disks, volume groups, service IPs, file systems, exports, applications (with FSBeforeIP
// file systems before the service IPs; where there are exports, these too); service IPs side by side, and so are file systems that do not need
// each other; all others one after another as they are listed. A group may say more:
//
//   - After: a resource comes after others of the group, whatever their kinds are. It then takes its place among the kind of the last
//     of them, so that a service IP that comes after an application comes up last, and nothing waits for it any more that did.
//   - Serial: resources come one after another in the order of the list.
//   - Parallel: applications (or others that come one after another) that need not wait for each other.
//
// The release is the reverse. What the resources need by their nature is kept in any case: a file system comes after the mirrored disk and
// all volume groups of the group and after the file system that it lies in, an export after the file system that holds its directory.

// Phase returns the position of a class in the group's default acquisition order, from 0 to OrderPhases-1. A group
// that exports directories acquires its addresses after the exports and releases them first. An NFS client that finds
// the address without the export is told that its files are gone for good (ESTALE), whereas one that finds no address
// waits. A nil group has the default order.
func (g *ResourceGroup) Phase(class string) int {
	switch class {
	case "mirrored_disk":
		return 0
	case "raw_disk", "volume_group":
		return 1
	case "service_ip":
		switch {
		case g != nil && len(g.NFSExports) > 0:
			return 6
		case g != nil && g.FSBeforeIP:
			return 4
		}
		return 2
	case "file_system", FileSystemsOf:
		return 3
	case "nfs_export":
		return 5
	}
	return OrderPhases - 1
}

// Ordered reports whether the group refines the default order of its resources.
func (g *ResourceGroup) Ordered() bool { return len(g.After)+len(g.Serial)+len(g.Parallel) > 0 }

// Stages splits the group's resources into consecutive stages. Resources within a stage do not wait for each other. The
// group must be Ordered and the definition valid. Even otherwise, each listed resource ends up in exactly one stage:
// unresolvable rules are ignored, and resources in a cycle keep their listed order.
func (d *Definition) Stages(g *ResourceGroup) [][]Step {
	return newGroupOrder(d, g).Stages()
}

// newGroupOrder lists the group's resources in the default order, with their inherent dependencies.
func newGroupOrder(d *Definition, g *ResourceGroup) *OrderGraph {
	o := newOrderGraph(OrderRules{After: g.After, Serial: g.Serial, Parallel: g.Parallel,
		FileSystemsOneByOne: g.RecoveryMethod == RecoverSequentially}, DidYouMean)
	var all []string
	if g.AllFileSystems {
		all = g.VolumeGroups
	}
	state := ""
	if a := d.NFSStateOf(g); a != nil {
		state = a.Name
	}
	for _, k := range []struct {
		class string
		names []string
	}{{"mirrored_disk", g.MirroredDisks}, {"raw_disk", g.RawDisks}, {"volume_group", g.VolumeGroups}, {"service_ip", g.ServiceIPs},
		{"file_system", g.FileSystems}, {FileSystemsOf, all}, {"nfs_export", g.NFSExports}, {"application_controller", g.Applications}} {
		for _, n := range k.names {
			phase := g.Phase(k.class)
			if k.class == "application_controller" && len(g.NFSExports) > 0 && n == state {
				phase = g.Phase("nfs_export") // so that the addresses, which wait for it, still come before the other applications
			}
			o.Add(Step{Class: k.class, Name: n}, phase)
		}
	}
	naturalOrder(d, o)
	return o
}

// naturalOrder adds the inherent dependencies between resources.
func naturalOrder(d *Definition, o *OrderGraph) {
	files, exports := map[int]*FileSystem{}, map[int]*NFSExport{}
	var groups, systems, alls []int
	for at, s := range o.Steps() {
		switch s.Class {
		case "volume_group":
			groups = append(groups, at)
		case "file_system":
			if f := d.FileSystem(s.Name); f != nil {
				systems, files[at] = append(systems, at), f
			}
		case FileSystemsOf:
			alls = append(alls, at)
		case "nfs_export":
			if e := d.NFSExport(s.Name); e != nil {
				exports[at] = e
			}
		}
	}
	for at, s := range o.Steps() {
		if s.Class == "file_system" || s.Class == FileSystemsOf {
			for _, g := range groups {
				o.Need(at, g)
			}
		}
		if at > 0 && o.Steps()[0].Class == "mirrored_disk" && (files[at] != nil || s.Class == "volume_group") {
			o.Need(at, 0)
		}
		if exports[at] != nil { // only the node knows their mount points
			for _, f := range alls {
				o.Need(at, f)
			}
		}
		for _, f := range systems {
			e, under := exports[at], files[f]
			switch {
			case at == f:
			case files[at] != nil && files[at].Needs(under),
				e != nil && (e.Directory == under.MountPoint || strings.HasPrefix(e.Directory, strings.TrimSuffix(under.MountPoint, "/")+"/")):
				o.Need(at, f)
			}
		}
	}
}

// Needs reports whether the other file system must be mounted first, because it contains this one's mount point or
// source.
func (f *FileSystem) Needs(other *FileSystem) bool {
	if f == other || f.Name == other.Name {
		return false
	}
	inside := strings.TrimSuffix(other.MountPoint, "/") + "/"
	return strings.HasPrefix(f.MountPoint, inside) || strings.HasPrefix(f.Device, inside)
}

// orderIfPossible makes a resource come after another, unless the group's own rules put it early.
func (d *Definition) orderIfPossible(g *ResourceGroup, later, earlier Step) {
	mention := func(s Step) string {
		if _, _, err := newGroupOrder(d, g).Find(s.Name); err != nil {
			return s.Class + "/" + s.Name
		}
		return s.Name
	}
	key, name := mention(later), mention(earlier)
	stages := d.Stages(g)
	stageOf := func(s Step) int {
		return slices.IndexFunc(stages, func(l []Step) bool { return slices.Contains(l, s) })
	}
	if slices.Contains(g.After[key], name) || stageOf(later) <= stageOf(earlier) {
		return
	}
	if g.After == nil {
		g.After = map[string][]string{}
	}
	g.After[key] = append(g.After[key], name)
}

// ordersInGroups checks the groups' rules for the order of their resources.
func (v groupRules) ordersInGroups() {
	for i := range v.d.ResourceGroups {
		g, p := &v.d.ResourceGroups[i], fmt.Sprintf("resource_groups[%d].", i)
		if !g.Ordered() {
			continue
		}
		n := len(g.Serial) + len(g.Parallel)
		for _, name := range slices.Sorted(maps.Keys(g.After)) {
			n += len(g.After[name])
			v.distinct(p+"after."+name, g.After[name])
		}
		if n > MaxObjects {
			v.add(p+"after", fmt.Sprintf("at most %d entries in all", MaxObjects), "the order of the group's resources has %d entries", n)
			continue
		}
		v.distinct(p+"serial", g.Serial)
		v.distinct(p+"parallel", g.Parallel)
		if len(g.Serial) == 1 {
			v.add(p+"serial", "two or more resources of the group", "serial needs more than one resource")
		}
		newGroupOrder(v.d, g).Explicit(func(path, want, format string, args ...any) { v.add(p+path, want, format, args...) })
	}
}

// renameInOrder renames a resource in the groups' ordering rules; forgetInOrder removes it from them.
func (d *Definition) renameInOrder(class, from, to string) {
	d.eachInOrder(class, from, func(name string) string { return strings.TrimSuffix(name, from) + to })
}

func (d *Definition) forgetInOrder(class, name string) {
	d.eachInOrder(class, name, func(string) string { return "" })
}

// eachInOrder replaces each mention of a resource in its group's ordering rules. An empty replacement removes the
// mention.
func (d *Definition) eachInOrder(class, name string, replace func(string) string) {
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		if !g.Ordered() {
			continue
		}
		o := newGroupOrder(d, g)
		is := func(mention string) bool {
			at, _, err := o.Find(mention)
			return err == nil && (o.Steps()[at] == Step{Class: class, Name: name} || class == "volume_group" && o.Steps()[at] == Step{Class: FileSystemsOf, Name: name})
		}
		list := func(l []string) []string {
			var out []string
			for _, m := range l {
				if is(m) {
					m = replace(m)
				}
				if m != "" {
					out = append(out, m)
				}
			}
			return out
		}
		g.Serial, g.Parallel = list(g.Serial), list(g.Parallel)
		if len(g.Serial) == 1 {
			g.Serial = nil
		}
		for _, key := range slices.Sorted(maps.Keys(g.After)) {
			to, rest := key, list(g.After[key])
			if is(key) {
				to = replace(key)
			}
			delete(g.After, key)
			if to != "" && len(rest) > 0 {
				g.After[to] = rest
			}
		}
		if len(g.After) == 0 {
			g.After = nil
		}
	}
}
