package define

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/resources"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/scheduler/rework"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// keepsData refuses a change that stops an application whose next start would not find its data.
func (defs *Definitions) keepsData(ctx context.Context, view *state.State, d *cluster.Definition) error {
	stopping, concerns := stoppedByChange(view, d.Clone(), defs.Wall()), defs.Concerns.All(view)
	if len(stopping) > 0 && defs.needs.LossesOfStop != nil {
		concerns = append(concerns, defs.needs.LossesOfStop(ctx, stopping)...)
	}
	for i := range concerns {
		if c := &concerns[i]; c.Code == cause.StartLosesData.Code && slices.Contains(stopping[c.Node], c.Group) {
			return api.Errorf(api.CodeRefused, "nothing was changed, because this change stops an application of group %s, and a warning is open: %s. "+
				"Repair or accept this as clmgr check -v shows, or use clmgr -f to go on anyway", c.Group, c.Sentence())
		}
	}
	return nil
}

// stoppedByChange returns, for each node, the running groups of which a change stops an application, in place or with
// the group.
func stoppedByChange(view *state.State, d *cluster.Definition, now time.Time) map[string][]string {
	d.Defaults()
	after := withDefinition(view, d, now)
	if after == nil { // the log refuses that
		return nil
	}
	stopping, releasedBefore, releasedAfter := map[string][]string{}, scheduler.Releases(view, now), scheduler.Releases(after, now)
	for _, group := range view.GroupNames() {
		for node, i := range view.Group(group).Instances {
			if !i.Held || d.Group(group) == nil {
				continue
			}
			here := func(x scheduler.Decision) bool { return x.Group == group && x.Node == node }
			if slices.ContainsFunc(releasedAfter, here) && !slices.ContainsFunc(releasedBefore, here) ||
				stopsInPlace(planOf(view, after, d, group, node), group, node) {
				stopping[node] = append(stopping[node], group)
			}
		}
	}
	return stopping
}

func stopsInPlace(plan rework.Plan, group, node string) bool {
	if len(plan.Stop) == 0 {
		return false
	}
	w, err := resources.Resolve(plan, group, node)
	return err == nil && slices.ContainsFunc(plan.Stop, func(p *rework.Part) bool { return w.Resource[p].App != nil })
}
