package define

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/resources"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/scheduler/rework"
	"github.com/holdfast-ha/holdfast/pkg/state"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
)

// keepsData refuses a change that stops an application while a warning says that its next start would not find its data.
func keepsData(view *state.State, concerns concern.Board, d *cluster.Definition, now time.Time) error {
	for i := range concerns {
		if c := &concerns[i]; c.Code == cause.StartLosesData.Code && stopsApplication(view, d.Clone(), c.Group, c.Node, now) {
			return api.Errorf(api.CodeRefused, "nothing was changed, because this change stops an application of group %s, and a warning is open: %s. "+
				"Repair or accept this as clmgr check -v shows, or use clmgr -f to go on anyway", c.Group, c.Sentence())
		}
	}
	return nil
}

// stopsApplication reports whether a change stops one of a running group's applications, in place or with the group.
func stopsApplication(view *state.State, d *cluster.Definition, group, node string, now time.Time) bool {
	d.Defaults()
	after := withDefinition(view, d, now)
	if after == nil || d.Group(group) == nil || !view.Instance(group, node).Held { // the log refuses that, or nothing runs
		return false
	}
	released := func(s *state.State) bool {
		return slices.ContainsFunc(scheduler.Releases(s, now), func(x scheduler.Decision) bool { return x.Group == group && x.Node == node })
	}
	if released(after) && !released(view) {
		return true
	}
	plan := planOf(view, after, d, group, node)
	w, err := resources.Resolve(plan, group, node)
	return err == nil && slices.ContainsFunc(plan.Stop, func(p *rework.Part) bool { return w.Resource[p].App != nil })
}
