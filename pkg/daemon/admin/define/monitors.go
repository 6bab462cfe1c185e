package define

import (
	"context"
	"reflect"
	"slices"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
)

// newMonitors lists the monitors that d adds or edits for applications which would run on as they are.
func newMonitors(view *state.State, d *cluster.Definition) (list []resources.NewMonitor) {
	for _, group := range view.GroupNames() {
		if _, i := view.Group(group).Holder(); i == nil || i.State != state.Online {
			continue
		}
		for _, name := range view.Definition.Group(group).Applications {
			old, app := view.Definition.ApplicationController(name), d.ApplicationController(name)
			if old == nil || app == nil || cluster.ApplicationKey(old) != cluster.ApplicationKey(app) {
				continue
			}
			for _, m := range d.MonitorsOf(app) {
				known := slices.ContainsFunc(view.Definition.MonitorsOf(old), func(o cluster.ApplicationMonitor) bool { return reflect.DeepEqual(m, o) })
				if !known && m.Type != monitor.TypeAgent && !m.WatchesStart() { // these two name nothing that could be mistyped
					list = append(list, resources.NewMonitor{Group: group, Application: name, Monitor: m})
				}
			}
		}
	}
	return list
}

// tryMonitors has the holders run the new monitors once, and describes the results. Scripts run as root, so only an
// audited call may lead here.
func (defs *Definitions) tryMonitors(ctx context.Context, view *state.State, d *cluster.Definition, out *api.Diff) {
	ctx, cancel := context.WithTimeout(ctx, trialLimit)
	defer cancel()
	list := newMonitors(view, d)
	results, failing := make([]string, len(list)), make([]string, len(list))
	var all sync.WaitGroup
	for i, m := range list {
		all.Go(func() {
			holder, _ := view.Group(m.Group).Holder()
			subject := "monitor " + m.Monitor.Name + " of " + m.Application
			switch why, err := resources.TryMonitor(ctx, defs.Member, holder, m); {
			case err != nil:
				results[i] = subject + " could not be tried on " + holder + ": " + err.Error()
			case why != "":
				results[i], failing[i] = subject+" fails on "+holder+" ("+why+")", m.Monitor.Name
			default:
				results[i] = subject + " passes on " + holder
			}
		})
	}
	all.Wait()
	out.Effects = append(out.Effects, results...)
	out.FailingMonitors = slices.DeleteFunc(failing, func(name string) bool { return name == "" })
}
