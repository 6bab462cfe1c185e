package cluster

import "reflect"

// Touches reports whether a group consists of other things than under the old definition, which may be nil.
func (d *Definition) Touches(old *Definition, group string) bool {
	if old == d {
		return false
	}
	g := d.Group(group)
	if old == nil || g == nil || !reflect.DeepEqual(old.Group(group), g) {
		return true
	}
	for _, name := range g.Applications {
		a := d.ApplicationController(name)
		if a == nil || !reflect.DeepEqual(old.ApplicationController(name), a) || differ(a.Monitors, old.ApplicationMonitor, d.ApplicationMonitor) {
			return true
		}
	}
	return differ(g.Conditions, old.Condition, d.Condition) || differ(g.ServiceIPs, old.ServiceIP, d.ServiceIP) ||
		differ(g.FileSystems, old.FileSystem, d.FileSystem) || differ(g.RawDisks, old.RawDisk, d.RawDisk)
}

func differ[T any](names []string, before, now func(string) *T) bool {
	for _, name := range names {
		if !reflect.DeepEqual(before(name), now(name)) {
			return true
		}
	}
	return false
}

// TouchesAll reports whether something has changed that may concern any group: a node, a waiver, a setting, or storage, whose
// mount point may cover another group's files.
func (d *Definition) TouchesAll(old *Definition) bool {
	if d == nil || old == nil || d == old {
		return d != old
	}
	shared := func(x Definition) Definition {
		x.ResourceGroups, x.ApplicationControllers, x.ApplicationMonitors, x.Conditions, x.ServiceIPs, x.index = nil, nil, nil, nil, nil, index{}
		return x
	}
	return !reflect.DeepEqual(shared(*d), shared(*old))
}
