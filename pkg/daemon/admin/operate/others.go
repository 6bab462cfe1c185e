package operate

import (
	"context"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
)

// othersAreSpared refuses an operator of some groups whatever would take the service of another: a stop that the planner
// foresees, the stop of a group that the other needs, or a pause that would keep the other from moving. A restart in place
// stops no child, so it is allowed.
func (q *inquiry) othersAreSpared(context.Context) answer {
	if !q.who.Limited() {
		return answer{}
	}
	forbid := func(group, how string) answer {
		return failure(api.Errorf(api.CodeForbidden, "%s may not operate %s, which %s. Ask an operator of the whole cluster", q.who, group, how))
	}
	var stopped []string
	for _, group := range q.Groups {
		if q.Op == api.OpOffline {
			stopped = append(stopped, group)
		} else if q.Op == api.OpSuspend || q.Op == api.OpUnmanage {
			for _, other := range q.view.Definition.MovesWith(group) {
				if !q.who.Groups.Has(other) {
					return forbid(other, "can move only with "+group)
				}
			}
		}
	}
	p, err := q.foresee()
	if err != nil {
		return failure(err)
	}
	anyway, _ := releases(q.view, q.now, nil, nil)
	for _, d := range p.Decisions {
		switch {
		case d.Op != string(scheduler.OpRelease), slices.ContainsFunc(anyway, sameRelease(d)):
		case !q.who.Groups.Has(d.Group):
			return forbid(d.Group, "this would stop")
		default:
			stopped = append(stopped, d.Group)
		}
	}
	for i := 0; i < len(stopped); i++ {
		for _, other := range q.needing(stopped[i]) {
			switch g := q.view.Group(other); {
			case slices.Contains(stopped, other), g.Offline && holderOf(q.view, other) == "":
			case !q.who.Groups.Has(other):
				return forbid(other, "needs "+stopped[i])
			default:
				stopped = append(stopped, other)
			}
		}
	}
	return answer{}
}

// needing lists the children and followers of a group.
func (q *inquiry) needing(group string) (list []string) {
	d := q.view.Definition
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
	return list
}
