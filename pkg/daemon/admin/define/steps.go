package define

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/reconfig"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/advice"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// consent weighs the advice against the stops and moves that a change causes. A loss of data is an error, like the other
// refusals of a change.
func (defs *Definitions) consent(ctx context.Context, view *state.State, d *cluster.Definition, strict bool) (advice.Answer, error) {
	a := advice.Ask(ctx, defs.Concerns.All(view), defs.needs.Look, stepsOf(view, d.Clone(), defs.Wall()), strict)
	if a.Refused != "" && !a.Strict {
		return a, api.Errorf(api.CodeRefused, "nothing was changed: %s", a.Refused)
	}
	return a, nil
}

// harmless refuses a change that needs force. try is called only if the answer depends on new conditions.
func (defs *Definitions) harmless(ctx context.Context, view *state.State, d *cluster.Definition, strict bool, try func() conditionFailures) (advice.Answer, error) {
	if err := defs.keepsCopies(view, d); err != nil {
		return advice.Answer{}, err
	}
	if err := defs.newGroupsRunNowhere(ctx, view, d); err != nil {
		return advice.Answer{}, err
	}
	a, err := defs.consent(ctx, view, d, strict)
	if err != nil {
		return a, err
	}
	return a, defs.keepsOnline(view, d, try)
}

// stepsOf returns the running groups of which a change stops an application, in place or with the group.
func stepsOf(view *state.State, d *cluster.Definition, now time.Time) (steps []concern.Step) {
	d.Defaults()
	d = d.Indexed()
	after := withDefinition(view, d, now)
	if after == nil { // the log refuses that
		return nil
	}
	releasedBefore, releasedAfter := scheduler.Releases(view, now), scheduler.Releases(after, now)
	for _, group := range view.GroupNames() {
		for node, i := range view.Group(group).Instances {
			if !i.Held || d.Group(group) == nil {
				continue
			}
			here := func(x scheduler.Decision) bool { return x.Group == group && x.Node == node }
			at, step := slices.IndexFunc(releasedAfter, here), concern.Step{Group: group, From: node}
			released := at >= 0 && !slices.ContainsFunc(releasedBefore, here)
			if released && releasedAfter[at].To != node {
				step.To = releasedAfter[at].To
			}
			if released || stopsInPlace(planOf(view, after, d, group, node), group, node) {
				steps = append(steps, step)
			}
		}
	}
	return steps
}

func stopsInPlace(plan reconfig.Plan, group, node string) bool {
	if len(plan.Stop) == 0 {
		return false
	}
	w, err := resources.Resolve(plan, group, node)
	return err == nil && slices.ContainsFunc(plan.Stop, func(p *reconfig.Part) bool { return w.Resource[p].App != nil })
}
