package operate

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler/replicas"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A primary waits for one standby, so only that one is current. Before a move to another, the primary is asked to wait
// for that one instead. The move itself is then an ordinary one: the state accepts only a current copy.

// catchUpLimit leaves the move time to be committed before the API gives up.
const catchUpLimit = 30 * time.Second

// Standbys chooses the standby that a primary waits for.
type Standbys interface {
	// Prefer asks the group's holder to wait for the node for a while.
	Prefer(ctx context.Context, holder, group, node string) error
}

// spareCopies lists the groups that a request would take to a standby which follows, but is not waited for.
func (o *Operations) spareCopies(view *state.State, r api.Request) (groups []string) {
	if r.Op != api.OpMove && r.Op != api.OpOnline || r.Node == "" || unknownNames(view, r) != nil {
		return nil
	}
	for _, named := range r.Groups {
		for _, group := range view.Definition.MovesWith(named) {
			if replicas.IsSpare(view, group, r.Node) && !o.Shared.ProgressOf(view, group, r.Node).Idle && !slices.Contains(groups, group) {
				groups = append(groups, group)
			}
		}
	}
	return groups
}

// withSpareCopies returns the view as it would be once those standbys are current.
func (o *Operations) withSpareCopies(view *state.State, r api.Request) *state.State {
	run := scheduler.Rehearsal{State: view, Now: o.Wall()}
	for _, group := range o.spareCopies(view, r) {
		holder, i := view.Group(group).Holder()
		run.Apply(state.Command{Copy: &copies.Command{Group: group, Current: &copies.Current{Node: r.Node, Version: view.Group(group).Copies.Version},
			From: copies.Sender{Node: holder, Incarnation: i.Incarnation, Generation: i.Generation, Applied: run.State.Index}}})
	}
	return run.State
}

// awaitSpareCopies lets those standbys become current, unless the request would be refused even then.
func (o *Operations) awaitSpareCopies(ctx context.Context, who api.Caller, r api.Request) answer {
	if len(o.spareCopies(o.View(), r)) == 0 {
		return answer{}
	}
	if err := o.Confirm(ctx); err != nil {
		return failure(err)
	}
	view := o.View()
	q := o.inquiry(toAdvise, o.withSpareCopies(view, r), r)
	if q.who = who; q.isRetry() {
		return answer{}
	}
	if a := q.ask(ctx); a.refused != "" {
		return a
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpLimit)
	defer cancel()
	groups := o.spareCopies(view, r)
	for _, group := range groups {
		holder, _ := view.Group(group).Holder()
		if err := o.needs.Standbys.Prefer(ctx, holder, group, r.Node); err != nil {
			o.Log().Info("the primary was not asked to wait for another standby", "group", group, "node", holder, "error", err)
			return answer{} // the leader refuses the move
		}
	}
	for _, group := range groups {
		for g := view.Group(group); g != nil && !g.Copies.IsCurrent(r.Node); g = o.View().Group(group) {
			if sleep.For(ctx, 100*time.Millisecond) != nil {
				return refusal("group " + group + " stays where it is, because its copy on " + r.Node + " has not caught up in time. " +
					"To see what it lacks: clmgr explain " + group)
			}
		}
	}
	return answer{}
}
