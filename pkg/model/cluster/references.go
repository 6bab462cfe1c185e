package cluster

import (
	"fmt"
	"maps"
	"slices"
)

// A reference is one place in a definition that names another object.
type reference struct {
	class string    // the class of the referenced object
	path  string    // its location: resource_groups[2].nodes[0]
	owner string    // the referring object, for display: resource_group app_rg
	name  *string   // the name itself; a copy for map keys, so writes have no effect
	list  *[]string // the list that holds the name; nil for a single value or a map key
}

// references calls visit for every reference, in the order of the definition. Keys of maps come in alphabetical order.
func (d *Definition) references(visit func(reference)) {
	one := func(class, path, owner string, name *string) {
		if *name != "" {
			visit(reference{class, path, owner, name, nil})
		}
	}
	all := func(class, path, owner string, names *[]string) {
		for i := range *names {
			visit(reference{class, fmt.Sprintf("%s[%d]", path, i), owner, &(*names)[i], names})
		}
	}
	for i := range d.Nodes {
		n := &d.Nodes[i]
		for _, k := range slices.Sorted(maps.Keys(n.Addresses)) {
			key := k
			visit(reference{"network", fmt.Sprintf("nodes[%d].addresses.%s", i, k), "node " + n.Name, &key, nil})
		}
		for _, k := range slices.Sorted(maps.Keys(n.Interfaces)) {
			key := k
			visit(reference{"network", fmt.Sprintf("nodes[%d].interfaces.%s", i, k), "node " + n.Name, &key, nil})
		}
	}
	for i := range d.Networks {
		w := &d.Networks[i]
		one("service_ip", fmt.Sprintf("networks[%d].source_ip", i), "network "+w.Name, &w.SourceIP)
	}
	for i := range d.ServiceIPs {
		s := &d.ServiceIPs[i]
		one("network", fmt.Sprintf("service_ips[%d].network", i), "service_ip "+s.Name, &s.Network)
		one("site", fmt.Sprintf("service_ips[%d].site", i), "service_ip "+s.Name, &s.Site)
	}
	for i := range d.PersistentIPs {
		p := &d.PersistentIPs[i]
		one("node", fmt.Sprintf("persistent_ips[%d].node", i), "persistent_ip "+p.Name, &p.Node)
		one("network", fmt.Sprintf("persistent_ips[%d].network", i), "persistent_ip "+p.Name, &p.Network)
	}
	for i := range d.ApplicationControllers {
		a := &d.ApplicationControllers[i]
		all("application_monitor", fmt.Sprintf("application_controllers[%d].monitors", i), "application_controller "+a.Name, &a.Monitors)
	}
	for i := range d.FenceDevices {
		f := &d.FenceDevices[i]
		owner := "fence_device " + f.Name
		all("node", fmt.Sprintf("fence_devices[%d].nodes", i), owner, &f.Nodes)
		one("site", fmt.Sprintf("fence_devices[%d].site", i), owner, &f.Site)
		for _, k := range slices.Sorted(maps.Keys(f.Plugs)) {
			key := k
			visit(reference{"node", fmt.Sprintf("fence_devices[%d].plugs.%s", i, k), owner, &key, nil})
		}
	}
	for i := range d.ResourceGroups {
		g, p, owner := &d.ResourceGroups[i], fmt.Sprintf("resource_groups[%d]", i), "resource_group "+d.ResourceGroups[i].Name
		all("node", p+".nodes", owner, &g.Nodes)
		one("fallback_timer", p+".fallback_at", owner, &g.FallbackAt)
		all("service_ip", p+".service_ips", owner, &g.ServiceIPs)
		all("volume_group", p+".volume_groups", owner, &g.VolumeGroups)
		all("file_system", p+".file_systems", owner, &g.FileSystems)
		all("raw_disk", p+".raw_disks", owner, &g.RawDisks)
		all("nfs_export", p+".nfs_exports", owner, &g.NFSExports)
		all("application_controller", p+".applications", owner, &g.Applications)
		one("network", p+".network", owner, &g.Network)
		all("condition", p+".conditions", owner, &g.Conditions)
		all("mirrored_disk", p+".mirrored_disks", owner, &g.MirroredDisks)
	}
	for i := range d.MirroredDisks {
		m := &d.MirroredDisks[i]
		one("network", fmt.Sprintf("mirrored_disks[%d].network", i), "mirrored_disk "+m.Name, &m.Network)
	}
	for i := range d.Repositories {
		one("site", fmt.Sprintf("repositories[%d].site", i), "repository "+d.Repositories[i].Name, &d.Repositories[i].Site)
	}
	for i := range d.Conditions {
		c := &d.Conditions[i]
		one("resource_group", fmt.Sprintf("conditions[%d].group", i), "condition "+c.Name, &c.Group)
		one("resource_group", fmt.Sprintf("conditions[%d].standby_of", i), "condition "+c.Name, &c.StandbyOf)
	}
	for i := range d.UserEvents {
		all("node", fmt.Sprintf("user_events[%d].nodes", i), "user_event "+d.UserEvents[i].Name, &d.UserEvents[i].Nodes)
	}
	for i := range d.Methods {
		all("node", fmt.Sprintf("methods[%d].nodes", i), "method "+d.Methods[i].Name, &d.Methods[i].Nodes)
		all("resource_group", fmt.Sprintf("methods[%d].groups", i), "method "+d.Methods[i].Name, &d.Methods[i].Groups)
	}
	for i := range d.FileCollections {
		f, p := &d.FileCollections[i], fmt.Sprintf("file_collections[%d]", i)
		all("node", p+".nodes", "file_collection "+f.Name, &f.Nodes)
		one("node", p+".source", "file_collection "+f.Name, &f.Source)
	}
	for i := range d.Stores {
		all("node", fmt.Sprintf("stores[%d].nodes", i), "store "+d.Stores[i].Name, &d.Stores[i].Nodes)
	}
	for i := range d.Backups {
		j, p := &d.Backups[i], fmt.Sprintf("backups[%d]", i)
		one("store", p+".store", "backup "+j.Name, &j.Store)
		one("resource_group", p+".resource_group", "backup "+j.Name, &j.ResourceGroup)
		all("node", p+".nodes", "backup "+j.Name, &j.Nodes)
		all("volume_group", p+".volume_groups", "backup "+j.Name, &j.VolumeGroups)
	}
	for i := range d.Waivers {
		one("node", fmt.Sprintf("waivers[%d].node", i), "waiver "+d.Waivers[i].Name, &d.Waivers[i].Node)
	}
	all("resource_group", "settings.acquisition_order", "SERIAL_ACQUISITION_ORDER of the cluster", &d.Settings.AcquisitionOrder)
	all("resource_group", "settings.release_order", "SERIAL_RELEASE_ORDER of the cluster", &d.Settings.ReleaseOrder)
	for i := range d.Dependencies {
		x, p := &d.Dependencies[i], fmt.Sprintf("dependencies[%d]", i)
		owner := "dependency " + x.Name()
		one("resource_group", p+".parent", owner, &x.Parent)
		one("resource_group", p+".child", owner, &x.Child)
		one("resource_group", p+".start", owner, &x.Start)
		one("resource_group", p+".stop", owner, &x.Stop)
		one("resource_group", p+".after", owner, &x.After)
		all("resource_group", p+".same_node", owner, &x.SameNode)
		all("resource_group", p+".apart_if_possible", owner, &x.Apart)
		all("resource_group", p+".same_site", owner, &x.SameSite)
		if t := x.DifferentNodes; t != nil {
			all("resource_group", p+".different_nodes.high", owner, &t.High)
			all("resource_group", p+".different_nodes.intermediate", owner, &t.Intermediate)
			all("resource_group", p+".different_nodes.low", owner, &t.Low)
		}
	}
}

// Users lists the objects that refer to an object, each once, in definition order: "resource_group app_rg".
func (d *Definition) Users(class, name string) []string {
	return d.usersOf(func(r reference) bool { return r.class == class && *r.name == name })[name]
}

// UsersByName is Users for all objects of a class.
func (d *Definition) UsersByName(class string) map[string][]string {
	return d.usersOf(func(r reference) bool { return r.class == class })
}

func (d *Definition) usersOf(wanted func(reference) bool) map[string][]string {
	users, listed := map[string][]string{}, map[[2]string]bool{}
	d.references(func(r reference) {
		if use := [2]string{*r.name, r.owner}; wanted(r) && !listed[use] {
			users[*r.name], listed[use] = append(users[*r.name], r.owner), true
		}
	})
	return users
}

// RenameReferences updates every reference to the object to its new name.
func (d *Definition) RenameReferences(class, from, to string) {
	d.renameInOrder(class, from, to) // while the groups still have the old name
	d.references(func(r reference) {
		if r.class == class && *r.name == from {
			*r.name = to
		}
	})
	switch class {
	case "network":
		for i := range d.Nodes {
			rekey(d.Nodes[i].Addresses, from, to)
			rekey(d.Nodes[i].Interfaces, from, to)
		}
	case "node":
		for i := range d.FenceDevices {
			rekey(d.FenceDevices[i].Plugs, from, to)
		}
	case "site":
		d.relabelNodes(from, to)
	}
}

// relabelNodes changes the site of nodes. That is no reference, because it may be a mere note.
func (d *Definition) relabelNodes(from, to string) {
	for i := range d.Nodes {
		if d.Nodes[i].Site == from {
			d.Nodes[i].Site = to
		}
	}
}

func rekey[V any](m map[string]V, from, to string) {
	if v, ok := m[from]; ok {
		delete(m, from)
		m[to] = v
	}
}

// Forget removes every reference to an object. Lists lose the entry, single values become empty, and a dependency or
// condition that is left meaningless is deleted.
func (d *Definition) Forget(class, name string) {
	if class == "node" {
		// Without its node, a waiver would apply to all nodes and a method would run on all of them.
		d.Waivers = slices.DeleteFunc(d.Waivers, func(w Waiver) bool { return w.Node == name })
		d.Methods = slices.DeleteFunc(d.Methods, func(m Method) bool { return len(m.Nodes) == 1 && m.Nodes[0] == name })
		d.UserEvents = slices.DeleteFunc(d.UserEvents, func(e UserEvent) bool { return len(e.Nodes) == 1 && e.Nodes[0] == name })
		forgetCollections(d, name)
	}
	d.forgetInOrder(class, name)
	if class == "resource_group" { // without its group it would notify about everything
		d.Methods = slices.DeleteFunc(d.Methods, func(m Method) bool { return len(m.Groups) == 1 && m.Groups[0] == name })
		for _, c := range slices.Clone(d.Conditions) {
			if c.Group == name || c.StandbyOf == name {
				d.Forget("condition", c.Name)
			}
		}
		d.Conditions = slices.DeleteFunc(d.Conditions, func(c Condition) bool { return c.Group == name || c.StandbyOf == name })
	}
	d.Backups = slices.DeleteFunc(d.Backups, func(j Backup) bool { return j.Only(class, name) })
	var lists []*[]string
	d.references(func(r reference) {
		if r.class == class && *r.name == name {
			*r.name = ""
			lists = append(lists, r.list)
		}
	})
	for _, l := range lists {
		if l != nil {
			*l = slices.DeleteFunc(*l, func(s string) bool { return s == "" })
		}
	}
	switch class {
	case "network":
		for i := range d.Nodes {
			delete(d.Nodes[i].Addresses, name)
			delete(d.Nodes[i].Interfaces, name)
		}
	case "node":
		for i := range d.FenceDevices {
			delete(d.FenceDevices[i].Plugs, name)
		}
		d.PersistentIPs = slices.DeleteFunc(d.PersistentIPs, func(p PersistentIP) bool { return p.Node == "" })
		d.FenceDevices = slices.DeleteFunc(d.FenceDevices, func(f FenceDevice) bool { return len(f.Nodes) == 0 })
	case "site":
		d.relabelNodes(name, "")
	case "resource_group":
		d.Dependencies = slices.DeleteFunc(d.Dependencies, func(x Dependency) bool { return !x.Whole() })
	}
}

// Whole reports whether the dependency still relates at least two groups.
func (x *Dependency) Whole() bool {
	switch {
	case x.DifferentNodes != nil:
		return len(x.DifferentNodes.High)+len(x.DifferentNodes.Intermediate)+len(x.DifferentNodes.Low) > 1
	case x.SameNode != nil || x.Apart != nil || x.SameSite != nil:
		return len(x.SameNode)+len(x.Apart)+len(x.SameSite) > 1
	case x.Parent != "" || x.Child != "":
		return x.Parent != "" && x.Child != ""
	default:
		return x.After != "" && (x.Start != "" || x.Stop != "")
	}
}
