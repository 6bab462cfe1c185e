package operate

import (
	"context"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// othersAreSpared refuses an operator of some groups whatever would take the service of another: a stop that the planner
// foresees, or an interruption of a group that the other needs.
func (q *inquiry) othersAreSpared(context.Context) answer {
	if !q.who.Limited() {
		return answer{}
	}
	forbid := func(group, how string) answer {
		return failure(api.Errorf(api.CodeForbidden, "%s may not operate %s, which %s. Ask an operator of the whole cluster", q.who, group, how))
	}
	var interrupted []string
	if slices.Contains([]api.Op{api.OpOffline, api.OpRestart, api.OpSuspend, api.OpUnmanage}, q.Op) || q.Op == api.OpClear && q.restartsAtClear() {
		interrupted = slices.Clone(q.Groups)
	}
	p, err := q.foresee()
	if err != nil {
		return failure(err)
	}
	anyway, _ := releases(q.view, q.now, nil, nil)
	for _, d := range p.Decisions {
		switch {
		case d.Op != string(scheduler.OpRelease), slices.ContainsFunc(anyway, sameRelease(d)):
		case !slices.Contains(q.who.Groups, d.Group):
			return forbid(d.Group, "this would stop")
		default:
			interrupted = append(interrupted, d.Group)
		}
	}
	for i := 0; i < len(interrupted); i++ {
		for _, other := range needing(q.view.Definition, interrupted[i], q.Op == api.OpSuspend || q.Op == api.OpUnmanage) {
			switch g := q.view.Group(other); {
			case slices.Contains(interrupted, other), g.Offline && holderOf(q.view, other) == "":
			case !slices.Contains(q.who.Groups, other):
				return forbid(other, "needs "+interrupted[i])
			default:
				interrupted = append(interrupted, other)
			}
		}
	}
	return answer{}
}

// restartsAtClear reports whether a clear would interrupt a group that still serves, to finish a change that has failed.
func (q *inquiry) restartsAtClear() bool {
	return slices.ContainsFunc(q.Groups, func(name string) bool {
		_, i := q.view.Group(name).Holder()
		return i != nil && len(i.Changes) > 0
	})
}

// needing lists the children and followers of a group. With pins it adds those that can move only together with it.
func needing(d *cluster.Definition, group string, pins bool) (list []string) {
	for i := range d.Dependencies {
		if d.Dependencies[i].Parent == group {
			list = append(list, d.Dependencies[i].Child)
		}
	}
	for i := range d.ResourceGroups {
		if g := &d.ResourceGroups[i]; followed(d, g, group) != nil {
			list = append(list, g.Name)
		}
	}
	if pins {
		list = append(list, d.MovesWith(group)[1:]...)
	}
	return list
}
