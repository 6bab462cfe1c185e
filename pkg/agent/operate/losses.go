package operate

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/scenario"
	"github.com/holdfast-ha/holdfast/pkg/scheduler/decision"
	"github.com/holdfast-ha/holdfast/pkg/state"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
)

// Losses has the nodes look whether a stop of their groups would lose data. groups is indexed by node.
type Losses interface {
	LossesOfStop(ctx context.Context, groups map[string][]string) concern.Board
	// OtherDataOf has the standbys of the groups look whether they would load other data.
	OtherDataOf(ctx context.Context, groups []string) concern.Board
}

// withNewLosses returns the open concerns, after a new look at the groups that would stop.
func (o *Operations) withNewLosses(ctx context.Context, view *state.State, stopping map[string][]string) concern.Board {
	open := o.Concerns.All(view)
	if len(stopping) == 0 || o.needs.Losses == nil {
		return open
	}
	return append(open, o.needs.Losses.LossesOfStop(ctx, stopping)...)
}

// otherData returns what a new look at the standbys finds, if the request may move groups to them.
func (o *Operations) otherData(ctx context.Context, r api.Request, stopping map[string][]string) concern.Board {
	if len(stopping) == 0 || o.needs.Losses == nil || !mayMove(r) {
		return nil
	}
	return o.needs.Losses.OtherDataOf(ctx, slices.Concat(slices.Collect(maps.Values(stopping))...))
}

// losesData returns the open warning that a group which stops would not find its data at the next start, or "".
func losesData(concerns concern.Board, stopping map[string][]string) string {
	for i := range concerns {
		if c := &concerns[i]; c.Code == cause.StartLosesData.Code && slices.Contains(stopping[c.Node], c.Group) {
			return "group " + c.Group + " runs on, because a warning is open: " + c.Sentence() + repairOrForce
		}
	}
	return ""
}

// unforcedStops returns, for each node, the groups whose applications a request would end there. The planner adds those
// that the request does not name, such as one that must yield its node. A forced request, as at a shutdown, has none.
func unforcedStops(view *state.State, r api.Request, now time.Time) map[string][]string {
	places := len(r.Groups) > 0 || r.Op == api.OpStart || r.Op == api.OpStop || r.Op == api.OpClear
	if r.Force || !places || unknownNames(view, r) != nil {
		return nil
	}
	r.Groups = inOrder(view, r)
	commands, err := translate(r)
	if err != nil {
		return nil // the request itself reports it
	}
	var anyway []scenario.Decision
	planned, stopping := releases(view, now, commands, r.Groups), map[string][]string{}
	if len(planned) > 0 {
		anyway = releases(view, now, nil, nil)
	}
	for _, group := range view.GroupNames() {
		for node, i := range view.Group(group).Instances {
			here := func(d scenario.Decision) bool { return d.Group == group && d.Node == node }
			released := i.State == state.Online && slices.ContainsFunc(planned, here) && !slices.ContainsFunc(anyway, here)
			if i.Held && (released || names(r, group, node)) {
				stopping[node] = append(stopping[node], group)
			}
		}
	}
	return stopping
}

// releases returns the stops that the planner would decide on after the commands, as far as they can be foreseen.
func releases(view *state.State, now time.Time, commands []*state.Command, among []string) []scenario.Decision {
	p, err := scenario.Foresee(view, now, commands, among...)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(p.Decisions, func(d scenario.Decision) bool { return d.Op != string(decision.Release) })
}

// names reports whether a request itself asks for the stop of a group on a node.
func names(r api.Request, group, node string) bool {
	if r.Op == api.OpStop {
		return r.Manage != api.ManageUnmanage && (len(r.Nodes) == 0 || slices.Contains(r.Nodes, node)) // none means all
	}
	return (r.Op == api.OpRestart || r.Op == api.OpOffline) && slices.Contains(r.Groups, group) && (r.Node == "" || r.Node == node)
}
