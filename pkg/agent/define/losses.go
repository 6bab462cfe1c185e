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
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
)

// keepsData refuses a change that stops an application whose next start would not find its data, or that takes a group to
// a node to which a planned move would be refused.
func (defs *Definitions) keepsData(ctx context.Context, view *state.State, d *cluster.Definition) error {
	stopping, releases := stoppedByChange(view, d.Clone(), defs.Wall())
	concerns := defs.Concerns.All(view)
	if len(stopping) > 0 && defs.needs.LossesOfStop != nil {
		concerns = append(concerns, defs.needs.LossesOfStop(ctx, stopping)...)
	}
	for i := range concerns {
		if c := &concerns[i]; c.Code == cause.StartLosesData.Code && slices.Contains(stopping[c.Node], c.Group) {
			return refusedFor("stops an application of group "+c.Group, c.Sentence())
		}
	}
	moves := slices.DeleteFunc(releases, func(x scheduler.Decision) bool { return x.To == "" || x.To == x.Node })
	if len(moves) > 0 && defs.needs.OtherDataOf != nil {
		var groups []string
		for _, move := range moves {
			groups = append(groups, move.Group)
		}
		concerns = append(concerns, defs.needs.OtherDataOf(ctx, groups)...)
	}
	for _, move := range moves {
		if why := concern.Board(concerns).Doubt(move.Group, move.To); why != "" {
			return refusedFor("moves group "+move.Group+" to "+move.To, why)
		}
	}
	return nil
}

func refusedFor(effect, warning string) error {
	return api.Errorf(api.CodeRefused, "nothing was changed, because this change %s, and a warning is open: %s. "+
		"Repair or accept this as clmgr check -v shows, or use clmgr -f to go on anyway", effect, warning)
}

// stoppedByChange returns, for each node, the running groups of which a change stops an application, in place or with
// the group. releases are the stops of whole groups.
func stoppedByChange(view *state.State, d *cluster.Definition, now time.Time) (stopping map[string][]string, releases []scheduler.Decision) {
	d.Defaults()
	after := withDefinition(view, d, now)
	if after == nil { // the log refuses that
		return nil, nil
	}
	stopping, releasedBefore, releasedAfter := map[string][]string{}, scheduler.Releases(view, now), scheduler.Releases(after, now)
	for _, group := range view.GroupNames() {
		for node, i := range view.Group(group).Instances {
			if !i.Held || d.Group(group) == nil {
				continue
			}
			here := func(x scheduler.Decision) bool { return x.Group == group && x.Node == node }
			at := slices.IndexFunc(releasedAfter, here)
			released := at >= 0 && !slices.ContainsFunc(releasedBefore, here)
			if released {
				releases = append(releases, releasedAfter[at])
			}
			if released || stopsInPlace(planOf(view, after, d, group, node), group, node) {
				stopping[node] = append(stopping[node], group)
			}
		}
	}
	return stopping, releases
}

func stopsInPlace(plan rework.Plan, group, node string) bool {
	if len(plan.Stop) == 0 {
		return false
	}
	w, err := resources.Resolve(plan, group, node)
	return err == nil && slices.ContainsFunc(plan.Stop, func(p *rework.Part) bool { return w.Resource[p].App != nil })
}
