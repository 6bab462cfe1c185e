package cluster

import (
	"fmt"
	"iter"
	"maps"
	"slices"
)

// A reference is one place in a definition that names another object.
type reference struct {
	class string    // the class of the referenced object
	name  *string   // the name itself; a copy for map keys, so writes have no effect
	list  *[]string // the list that holds the name; nil for a single value or a map key
	owner referrer
	key   string // within the owner
	index int    // within the list
}

// A referrer is an object that has references.
type referrer struct {
	class, name string
	key         string // of its list in a cluster file
	index       int    // within that list, or -1 for the settings
	visit       func(reference)
}

// path returns the location in a cluster file: resource_groups[2].nodes[0].
func (r reference) path() string {
	path := r.owner.key
	if r.owner.index >= 0 {
		path += fmt.Sprintf("[%d]", r.owner.index)
	}
	if path += "." + r.key; r.list != nil {
		path += fmt.Sprintf("[%d]", r.index)
	}
	return path
}

func (o referrer) one(class, key string, name *string) {
	if *name != "" {
		o.visit(reference{class: class, name: name, owner: o, key: key})
	}
}

func (o referrer) all(class, key string, names *[]string) {
	for i := range *names {
		o.visit(reference{class, &(*names)[i], names, o, key, i})
	}
}

func (o referrer) keys(class, key string, names iter.Seq[string]) {
	for _, name := range slices.Sorted(names) {
		o.visit(reference{class: class, name: &name, owner: o, key: key + "." + name})
	}
}

// references calls visit for every reference, in the order of the definition. Keys of maps come in alphabetical order.
func (d *Definition) references(visit func(reference)) {
	for i := range d.Nodes {
		n := &d.Nodes[i]
		o := referrer{"node", n.Name, "nodes", i, visit}
		o.keys("network", "addresses", maps.Keys(n.Addresses))
		o.keys("network", "interfaces", maps.Keys(n.Interfaces))
	}
	for i := range d.Networks {
		w := &d.Networks[i]
		referrer{"network", w.Name, "networks", i, visit}.one("service_ip", "source_ip", &w.SourceIP)
	}
	for i := range d.ServiceIPs {
		s := &d.ServiceIPs[i]
		o := referrer{"service_ip", s.Name, "service_ips", i, visit}
		o.one("network", "network", &s.Network)
		o.one("site", "site", &s.Site)
	}
	for i := range d.PersistentIPs {
		p := &d.PersistentIPs[i]
		o := referrer{"persistent_ip", p.Name, "persistent_ips", i, visit}
		o.one("node", "node", &p.Node)
		o.one("network", "network", &p.Network)
	}
	for i := range d.ApplicationControllers {
		a := &d.ApplicationControllers[i]
		referrer{"application_controller", a.Name, "application_controllers", i, visit}.all("application_monitor", "monitors", &a.Monitors)
	}
	for i := range d.FenceDevices {
		f := &d.FenceDevices[i]
		o := referrer{"fence_device", f.Name, "fence_devices", i, visit}
		o.all("node", "nodes", &f.Nodes)
		o.one("site", "site", &f.Site)
		o.keys("node", "plugs", maps.Keys(f.Plugs))
	}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		o := referrer{"resource_group", g.Name, "resource_groups", i, visit}
		o.all("node", "nodes", &g.Nodes)
		o.one("fallback_timer", "fallback_at", &g.FallbackAt)
		o.all("service_ip", "service_ips", &g.ServiceIPs)
		o.all("volume_group", "volume_groups", &g.VolumeGroups)
		o.all("file_system", "file_systems", &g.FileSystems)
		o.all("raw_disk", "raw_disks", &g.RawDisks)
		o.all("nfs_export", "nfs_exports", &g.NFSExports)
		o.all("application_controller", "applications", &g.Applications)
		o.one("network", "network", &g.Network)
		o.all("condition", "conditions", &g.Conditions)
		o.all("mirrored_disk", "mirrored_disks", &g.MirroredDisks)
	}
	for i := range d.MirroredDisks {
		m := &d.MirroredDisks[i]
		referrer{"mirrored_disk", m.Name, "mirrored_disks", i, visit}.one("network", "network", &m.Network)
	}
	for i := range d.Repositories {
		r := &d.Repositories[i]
		referrer{"repository", r.Name, "repositories", i, visit}.one("site", "site", &r.Site)
	}
	for i := range d.Conditions {
		c := &d.Conditions[i]
		o := referrer{"condition", c.Name, "conditions", i, visit}
		o.one("resource_group", "group", &c.Group)
		o.one("resource_group", "standby_of", &c.StandbyOf)
	}
	for i := range d.UserEvents {
		e := &d.UserEvents[i]
		referrer{"user_event", e.Name, "user_events", i, visit}.all("node", "nodes", &e.Nodes)
	}
	for i := range d.Methods {
		m := &d.Methods[i]
		o := referrer{"method", m.Name, "methods", i, visit}
		o.all("node", "nodes", &m.Nodes)
		o.all("resource_group", "groups", &m.Groups)
	}
	for i := range d.FileCollections {
		f := &d.FileCollections[i]
		o := referrer{"file_collection", f.Name, "file_collections", i, visit}
		o.all("node", "nodes", &f.Nodes)
		o.one("node", "source", &f.Source)
	}
	for i := range d.Stores {
		s := &d.Stores[i]
		referrer{"store", s.Name, "stores", i, visit}.all("node", "nodes", &s.Nodes)
	}
	for i := range d.Backups {
		j := &d.Backups[i]
		o := referrer{"backup", j.Name, "backups", i, visit}
		o.one("store", "store", &j.Store)
		o.one("resource_group", "resource_group", &j.ResourceGroup)
		o.all("node", "nodes", &j.Nodes)
		o.all("volume_group", "volume_groups", &j.VolumeGroups)
	}
	for i := range d.Waivers {
		w := &d.Waivers[i]
		referrer{"waiver", w.Name, "waivers", i, visit}.one("node", "node", &w.Node)
	}
	referrer{"SERIAL_ACQUISITION_ORDER", "of the cluster", "settings", -1, visit}.all("resource_group", "acquisition_order", &d.Settings.AcquisitionOrder)
	referrer{"SERIAL_RELEASE_ORDER", "of the cluster", "settings", -1, visit}.all("resource_group", "release_order", &d.Settings.ReleaseOrder)
	for i := range d.Dependencies {
		x := &d.Dependencies[i]
		o := referrer{"dependency", x.Name(), "dependencies", i, visit}
		o.one("resource_group", "parent", &x.Parent)
		o.one("resource_group", "child", &x.Child)
		o.one("resource_group", "start", &x.Start)
		o.one("resource_group", "stop", &x.Stop)
		o.one("resource_group", "after", &x.After)
		o.all("resource_group", "same_node", &x.SameNode)
		o.all("resource_group", "apart_if_possible", &x.Apart)
		o.all("resource_group", "same_site", &x.SameSite)
		if t := x.DifferentNodes; t != nil {
			o.all("resource_group", "different_nodes.high", &t.High)
			o.all("resource_group", "different_nodes.intermediate", &t.Intermediate)
			o.all("resource_group", "different_nodes.low", &t.Low)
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
		if !wanted(r) {
			return
		}
		if use := [2]string{*r.name, r.owner.class + " " + r.owner.name}; !listed[use] {
			users[*r.name], listed[use] = append(users[*r.name], use[1]), true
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
