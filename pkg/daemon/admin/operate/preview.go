package operate

import (
	"context"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/simulate"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// Preview answers api.CallPreview with the planner's own result, from a view that is no older than the request.
func (o *Operations) Preview(ctx context.Context, who api.Caller, q api.PreviewRequest) (api.Preview, error) {
	out := api.Preview{Steps: []api.PreviewStep{}, Groups: []api.PreviewGroup{}}
	r := q.Request()
	if r.Permitted(who) != nil {
		out.Lacks = r.Op.Role()
	}
	if err := o.Confirm(ctx); err != nil {
		return out, err
	}
	view := o.View()
	asked := o.inquiry(toPlan, o.withSpareCopies(view, r), r)
	asked.who = who
	a := asked.ask(ctx)
	if a.err != nil && api.CodeOf(a.err) != api.CodeForbidden {
		return out, a.err
	}
	if out.Refused, out.Warnings = o.withFirstStep(a.refused), a.warnings; out.Refused != "" {
		return out, nil
	}
	p, err := asked.foresee()
	if err != nil {
		return out, err
	}
	out.Refused, out.Already = p.Refused, p.Already
	if r.Op == api.OpRestart && p.Refused == "" { // the nodes do that without the planner
		for _, name := range r.Groups {
			for _, node := range api.Online(places(view, name)) {
				out.Steps = append(out.Steps, api.PreviewStep{Op: string(api.OpRestart), Group: name, Node: node})
			}
		}
	}
	for _, d := range p.Decisions {
		out.Steps = append(out.Steps, api.PreviewStep{Op: d.Op, Group: d.Group, Node: d.Node, Reason: d.Reason})
	}
	if who.Role.Allows(r.Op.Role()) { // a viewer must not learn what other users run
		o.addMountUsers(ctx, out.Steps)
	}
	for _, name := range view.GroupNames() {
		g := api.PreviewGroup{Group: name, Before: places(view, name), After: places(p.After, name)}
		if slices.Equal(g.Before, g.After) {
			continue
		}
		if len(g.After) == 0 && !p.After.Group(name).Offline {
			if e := scheduler.Explain(p.After, name, o.Wall()); len(e.Sentences) > 0 {
				g.Why = e.Sentences[0]
			}
		}
		out.Groups = append(out.Groups, g)
	}
	return out, nil
}

// foresee runs the planner on a request that has passed the gate.
func (q *inquiry) foresee() (*simulate.Prospect, error) {
	return simulate.Foresee(q.view, q.now, q.commands, among(q.view, q.Request, q.now)...)
}

// places returns the nodes on which a group is not offline.
func places(v *state.State, group string) []api.PreviewPlace {
	out := []api.PreviewPlace{}
	for _, n := range v.Definition.Group(group).Nodes {
		if s := v.Shown(group, n).State; s != state.Offline {
			out = append(out, api.PreviewPlace{Node: n, State: string(s)})
		}
	}
	return out
}
