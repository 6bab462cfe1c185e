package evidence

import (
	"reflect"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// definedAs is the definition under which a group was last inspected. A change of one group need not have the processes of
// all others read again.
type definedAs struct{ d *cluster.Definition }

// still reports whether the group consists of the same things under d.
func (was *definedAs) still(d *cluster.Definition, g *cluster.ResourceGroup) bool {
	if was.d == d {
		return true
	}
	old := was.d
	monitorsSame := func(app string) bool {
		a := d.ApplicationController(app)
		return a != nil && same(a.Monitors, old.ApplicationMonitor, d.ApplicationMonitor)
	}
	if old == nil || !reflect.DeepEqual(old.Group(g.Name), g) || !same(g.Applications, old.ApplicationController, d.ApplicationController) ||
		slices.ContainsFunc(g.Applications, func(app string) bool { return !monitorsSame(app) }) ||
		!same(g.Conditions, old.Condition, d.Condition) || !same(g.ServiceIPs, old.ServiceIP, d.ServiceIP) ||
		!same(g.FileSystems, old.FileSystem, d.FileSystem) || !same(g.RawDisks, old.RawDisk, d.RawDisk) {
		return false
	}
	was.d = d
	return true
}

func same[T any](names []string, before, now func(string) *T) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return !reflect.DeepEqual(before(name), now(name)) })
}
