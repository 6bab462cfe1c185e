package groups

import (
	"maps"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// failedApps lists the applications of the running group that a trusted monitor has found failed.
func (g *Group) failedApps() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(g.Apps)), func(name string) bool {
		t := g.Apps[name]
		return g.Known.Started == 0 || t.Deserted || t.Is == state.TroubleUnwatched
	})
}

// outages lists the services that are known not to answer, where the state of their group looks like an ordinary day's.
func (gs *Groups) outages(view *state.State) (list []concern.Concern) {
	for name, g := range gs.all {
		// The log forgets an application's fault when the release begins. A failover is shown as a recovery.
		if i := view.Instance(name, gs.Name()); i.State == state.Releasing && i.Cause != state.CauseFailure {
			for _, app := range g.failedApps() {
				list = append(list, concern.Of(problem.ApplicationStopping.About(app).In(name).On(gs.Name()).Because(g.Apps[app].why)))
			}
		}
	}
	return list
}
