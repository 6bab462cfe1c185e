package operate

import (
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/simulate"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
)

// unforcedSteps returns the stops of applications that a request would cause, with the nodes that they would go to. The
// planner adds those that the request does not name, such as a group that must yield its node. A forced request, as at a
// shutdown, has none.
func unforcedSteps(view *state.State, r api.Request, now time.Time) []concern.Step {
	places := len(r.Groups) > 0 || r.Op == api.OpStart || r.Op == api.OpStop || r.Op == api.OpClear
	if r.Force || !places || unknownNames(view, r) != nil {
		return nil
	}
	return stepsOf(view, r, now)
}

// stepsOf is like unforcedSteps, for any request whose names exist.
func stepsOf(view *state.State, r api.Request, now time.Time) (steps []concern.Step) {
	r.Groups = inOrder(view, r)
	commands, err := commandsOf(view, r, now)
	if err != nil {
		return nil // the request itself reports it
	}
	var anyway []simulate.Decision
	planned, after := releases(view, now, commands, among(view, r, now))
	if len(planned) > 0 {
		anyway, _ = releases(view, now, nil, nil)
	}
	for _, group := range view.GroupNames() {
		for _, node := range slices.Sorted(maps.Keys(view.Group(group).Instances)) {
			i := view.Instance(group, node)
			here := sameRelease(simulate.Decision{Group: group, Node: node})
			released := i.State == state.Online && slices.ContainsFunc(planned, here) && !slices.ContainsFunc(anyway, here)
			if !i.Held || !released && !names(r, group, node) {
				continue
			}
			step := concern.Step{Group: group, From: node}
			if next, _ := after.Group(group).Holder(); released && next != node && !view.Definition.Group(group).Concurrent() {
				step.To = next
			}
			steps = append(steps, step)
		}
	}
	if slices.ContainsFunc(steps, concern.Step.Gives) {
		for k, s := range steps {
			steps[k].ForMove = s.To == "" && !names(r, s.Group, s.From)
		}
	}
	return steps
}

// releases returns the stops that the planner would decide on after the commands, as far as they can be foreseen, and the
// state after them.
func releases(view *state.State, now time.Time, commands []*state.Command, among []string) ([]simulate.Decision, *state.State) {
	p, err := simulate.Foresee(view, now, commands, among...)
	if err != nil {
		return nil, view
	}
	return slices.DeleteFunc(p.Decisions, func(d simulate.Decision) bool { return d.Op != string(scheduler.OpRelease) }), p.After
}

func sameRelease(a simulate.Decision) func(simulate.Decision) bool {
	return func(b simulate.Decision) bool { return a.Group == b.Group && a.Node == b.Node }
}

// names reports whether a request itself asks for the stop of a group on a node.
func names(r api.Request, group, node string) bool {
	if r.Op == api.OpStop {
		return r.Manage != api.ManageUnmanage && (len(r.Nodes) == 0 || slices.Contains(r.Nodes, node)) // none means all
	}
	return (r.Op == api.OpRestart || r.Op == api.OpOffline) && slices.Contains(r.Groups, group) && (r.Node == "" || r.Node == node)
}
