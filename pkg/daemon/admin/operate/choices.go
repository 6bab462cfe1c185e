package operate

import (
	"context"
	"reflect"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// Choices answers api.CallChoices: it puts each operation on the object to the gate.
func (o *Operations) Choices(ctx context.Context, who api.Caller, q api.ChoicesQuery) (api.Choices, error) {
	view, out := o.View(), api.Choices{Possible: []api.Choice{}}
	candidates, err := candidatesOf(view, q)
	if err != nil {
		return out, err
	}
	try := func(r api.Request) answer {
		if err := r.Permitted(who); err != nil {
			return failure(err)
		}
		asked := o.inquiry(toAdvise, o.withSpareCopies(view, r), r)
		asked.who = who
		a := asked.ask(ctx)
		a.already = a.already || a.refused == "" && asked.leavesNoTrace()
		return a
	}
	offer := func(r api.Request) {
		if !slices.ContainsFunc(out.Possible, func(p api.Choice) bool { return reflect.DeepEqual(p, api.Choice(r.Preview())) }) {
			out.Possible = append(out.Possible, api.Choice(r.Preview()))
		}
	}
	for _, r := range candidates {
		a := try(r)
		if a.refused != "" && r.Op == api.OpMove {
			r.RestartChildren = true
			a = try(r)
		}
		if a.refused == "" {
			if !a.already {
				offer(r)
			}
			continue
		}
		out.Refused = append(out.Refused, api.RefusedChoice{Request: api.Choice(r.Preview()), Why: a.refused})
		for range longestWay { // back to the first step that is possible
			var ok bool
			if r, ok = health.AdvisedRequest(stepBefore(view, r)); !ok {
				break
			} else if first := try(r); first.refused == "" && !first.already {
				offer(r)
				break
			}
		}
	}
	return out, nil
}

// candidatesOf lists the operations on an object, those that stop a service last.
func candidatesOf(view *state.State, q api.ChoicesQuery) (all []api.Request, err error) {
	if q.Group == "" {
		if view.Definition == nil || view.Definition.Node(q.Node) == nil {
			return nil, api.Errorf(api.CodeNotFound, "there is no node %q; clmgr query node lists them", q.Node)
		} else if view.Definition.IsWitness(q.Node) {
			return nil, nil
		}
		all = []api.Request{{Op: api.OpStart, Nodes: []string{q.Node}}, {Op: api.OpClear, Node: q.Node}}
		for _, manage := range []string{api.ManageMove, api.ManageUnmanage, api.ManageOffline} {
			all = append(all, api.Request{Op: api.OpStop, Nodes: []string{q.Node}, Manage: manage})
		}
		return append(all, api.Request{Op: api.OpConfirmDown, Node: q.Node}), nil
	}
	if view.Definition == nil || view.Definition.Group(q.Group) == nil {
		return nil, api.Errorf(api.CodeNotFound, "there is no resource group %q; clmgr query resource_group lists them", q.Group)
	}
	if holder := holderOf(view, q.Group); holder != "" && !view.Definition.Group(q.Group).Concurrent() {
		for _, node := range view.Definition.Group(q.Group).Nodes {
			if node != holder {
				all = append(all, api.Request{Op: api.OpMove, Groups: []string{q.Group}, Node: node})
			}
		}
	}
	for _, op := range []api.Op{api.OpResume, api.OpManage, api.OpClear, api.OpOnline, api.OpRestart, api.OpSuspend, api.OpOffline} {
		all = append(all, api.Request{Op: op, Groups: []string{q.Group}})
	}
	return all, nil
}

// leavesNoTrace reports whether an accepted request would find nothing to do, as a clear without an error does.
func (q *inquiry) leavesNoTrace() bool {
	if q.Op != api.OpClear && q.Op != api.OpManage {
		return false
	}
	view := q.view
	for _, c := range q.commands {
		trial := *c
		trial.At = q.now
		view.SetSwitches(&trial)
		view, _ = state.Apply(view, state.Entry{Index: view.Index + 1, Term: view.Term, Command: &trial}) // the gate has seen the result
	}
	return view.LastEvent() == q.view.LastEvent()
}
