package cluster

import (
	"maps"
	"reflect"
	"slices"
)

// Clone returns a deep copy that shares no memory with the original.
func (d *Definition) Clone() *Definition {
	if d == nil {
		return nil
	}
	c := *d
	c.index = index{}
	c.Nodes = cloneEach(d.Nodes, func(n *Node) {
		n.Addresses = cloneMap(n.Addresses)
		n.Interfaces = cloneMap(n.Interfaces)
		for k, list := range n.Interfaces {
			n.Interfaces[k] = slices.Clone(list)
		}
		n.StartOnBoot = clonePointer(n.StartOnBoot)
	})
	c.Networks = cloneEach(d.Networks, func(n *Network) { n.ProbeTargets = slices.Clone(n.ProbeTargets) })
	c.ServiceIPs = cloneEach(d.ServiceIPs, func(s *ServiceIP) { s.Params = cloneMap(s.Params) })
	c.PersistentIPs = slices.Clone(d.PersistentIPs)
	c.VolumeGroups = cloneEach(d.VolumeGroups, func(v *VolumeGroup) {
		v.PhysicalVolumes = slices.Clone(v.PhysicalVolumes)
	})
	c.FileSystems = slices.Clone(d.FileSystems)
	c.RawDisks, c.MirroredDisks = slices.Clone(d.RawDisks), slices.Clone(d.MirroredDisks)
	c.NFSExports = cloneEach(d.NFSExports, func(n *NFSExport) { n.Clients = slices.Clone(n.Clients) })
	c.ApplicationControllers = cloneEach(d.ApplicationControllers, func(a *ApplicationController) {
		a.Params, a.Config, a.ReloadArgs = cloneMap(a.Params), slices.Clone(a.Config), slices.Clone(a.ReloadArgs)
		a.AssistantArgs, a.StandbyAssistantArgs = slices.Clone(a.AssistantArgs), slices.Clone(a.StandbyAssistantArgs)
		a.StartArgs, a.StopArgs, a.Monitors = slices.Clone(a.StartArgs), slices.Clone(a.StopArgs), slices.Clone(a.Monitors)
	})
	c.ApplicationMonitors = cloneEach(d.ApplicationMonitors, func(m *ApplicationMonitor) {
		m.Processes, m.MonitorArgs, m.RestartCount = slices.Clone(m.Processes), slices.Clone(m.MonitorArgs), clonePointer(m.RestartCount)
	})
	c.Repositories = slices.Clone(d.Repositories)
	c.FenceDevices = cloneEach(d.FenceDevices, func(f *FenceDevice) {
		f.Nodes, f.Params, f.Plugs, f.Levels = slices.Clone(f.Nodes), cloneMap(f.Params), cloneMap(f.Plugs), slices.Clone(f.Levels)
		f.CheckInterval = clonePointer(f.CheckInterval)
	})
	c.ResourceGroups = cloneEach(d.ResourceGroups, func(g *ResourceGroup) {
		g.Nodes, g.ServiceIPs = slices.Clone(g.Nodes), slices.Clone(g.ServiceIPs)
		g.FileSystems, g.Applications = slices.Clone(g.FileSystems), slices.Clone(g.Applications)
		g.VolumeGroups, g.NFSExports = slices.Clone(g.VolumeGroups), slices.Clone(g.NFSExports)
		g.RawDisks, g.Conditions, g.MirroredDisks = slices.Clone(g.RawDisks), slices.Clone(g.Conditions), slices.Clone(g.MirroredDisks)
		g.After, g.Serial, g.Parallel = cloneMap(g.After), slices.Clone(g.Serial), slices.Clone(g.Parallel)
		for k, list := range g.After {
			g.After[k] = slices.Clone(list)
		}
	})
	c.Dependencies = cloneEach(d.Dependencies, func(p *Dependency) {
		p.SameNode, p.Apart, p.SameSite = slices.Clone(p.SameNode), slices.Clone(p.Apart), slices.Clone(p.SameSite)
		if p.DifferentNodes != nil {
			p.DifferentNodes = &DifferentNodes{High: slices.Clone(p.DifferentNodes.High),
				Intermediate: slices.Clone(p.DifferentNodes.Intermediate), Low: slices.Clone(p.DifferentNodes.Low)}
		}
	})
	c.FallbackTimers = slices.Clone(d.FallbackTimers)
	c.Events = cloneEach(d.Events, func(e *EventCommands) {
		e.Pre, e.Post = slices.Clone(e.Pre), slices.Clone(e.Post)
	})
	c.UserEvents = cloneEach(d.UserEvents, func(u *UserEvent) { u.Nodes = slices.Clone(u.Nodes) })
	c.Methods = cloneEach(d.Methods, func(m *Method) {
		m.Nodes, m.Contacts, m.Events, m.Groups = slices.Clone(m.Nodes), slices.Clone(m.Contacts), slices.Clone(m.Events), slices.Clone(m.Groups)
	})
	c.Waivers = slices.Clone(d.Waivers)
	c.FileCollections = cloneEach(d.FileCollections, func(f *FileCollection) {
		f.Files = slices.Clone(f.Files)
		f.Nodes = slices.Clone(f.Nodes)
	})
	c.Stores = cloneEach(d.Stores, func(s *Store) { s.Nodes = slices.Clone(s.Nodes) })
	c.Backups = cloneEach(d.Backups, func(j *Backup) { *j = j.Clone() })
	c.Conditions = cloneEach(d.Conditions, func(x *Condition) {
		x.Processes, x.Args, x.Ping = slices.Clone(x.Processes), slices.Clone(x.Args), slices.Clone(x.Ping)
	})
	c.Sites = cloneEach(d.Sites, func(s *Site) { s.MirrorPools = slices.Clone(s.MirrorPools) })
	c.Settings.Timings = cloneMap(d.Settings.Timings)
	c.Settings.AcquisitionOrder, c.Settings.ReleaseOrder = slices.Clone(d.Settings.AcquisitionOrder), slices.Clone(d.Settings.ReleaseOrder)
	return &c
}

// Equal reports whether two definitions mean the same. An omitted default equals an explicit one, and an empty list
// equals a missing one. List order matters, because it determines priorities and listings.
func (d *Definition) Equal(o *Definition) bool {
	if d == nil || o == nil {
		return d == o
	}
	a, b := d.Clone(), o.Clone()
	for _, x := range []*Definition{a, b} {
		x.Defaults()
		dropEmpty(reflect.ValueOf(x).Elem())
	}
	return reflect.DeepEqual(a, b)
}

// dropEmpty turns empty slices and maps into nil ones, all the way down.
func dropEmpty(v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() { //nolint:modernize // Fields also describes each field, which costs more than the rest
			if field := v.Field(i); !field.IsZero() {
				dropEmpty(field)
			}
		}
	case reflect.Pointer:
		if !v.IsNil() {
			dropEmpty(v.Elem())
		}
	case reflect.Map:
		if v.Len() == 0 {
			v.SetZero()
		}
	case reflect.Slice:
		if v.Len() == 0 {
			v.SetZero()
			return
		}
		for i := range v.Len() {
			dropEmpty(v.Index(i))
		}
	}
}

// cloneEach copies a list. detach gives an element its own copies of what it points to.
func cloneEach[T any](list []T, detach func(*T)) []T {
	list = slices.Clone(list)
	for i := range list {
		detach(&list[i])
	}
	return list
}

func cloneMap[V any](m map[string]V) map[string]V {
	if m == nil {
		return nil
	}
	out := make(map[string]V, len(m))
	maps.Copy(out, m)
	return out
}

func clonePointer[T any](p *T) *T {
	if p == nil {
		return nil
	}
	v := *p
	return &v
}
