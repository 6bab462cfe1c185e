package scheduler

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/state"
)

// A Start is a pending start of a group.
type Start struct {
	Node   string
	Reason string // what it waits for, or else why it starts there
}

// Queued returns the groups that the cluster will start unaided if all work in progress succeeds: those between their
// stop on one node and their start on the next, and those waiting for a group that is starting. It lets operators and
// monitoring tell a move from an outage, and decides nothing.
func Queued(v *state.State, now time.Time) map[string]Start {
	if v == nil || v.Definition == nil {
		return nil
	}
	plan := Plan(v, now)
	waits := map[string]string{}
	for _, n := range plan.Notes {
		if n.Node == "" && waits[n.Group] == "" {
			waits[n.Group] = n.Sentence
		}
	}
	if len(v.Definition.Conditions) > 0 {
		plan = hastyPlan(v, now)
	}
	out, r := map[string]Start{}, rehearsal{s: v, now: now}
	// In the longest chain each group stops after the one before it, and then starts after it.
	for range 2*len(v.Definition.ResourceGroups) + 2 {
		before := r.s
		for _, d := range plan.Decisions {
			if _, known := out[d.Group]; r.apply(d.Command()) && d.Op == OpAcquire && !known {
				start := Start{Node: d.Node, Reason: waits[d.Group]}
				if start.Reason == "" {
					start.Reason = d.Reason
				}
				out[d.Group] = start
			}
		}
		if r.finish(); r.s == before {
			break
		}
		plan = hastyPlan(r.s, now)
	}
	return out
}

// hastyPlan is like Plan, but no start waits for the report of a condition.
func hastyPlan(v *state.State, now time.Time) Result {
	m := newModel(v, now)
	m.checks.hasty = true
	m.decide()
	return m.res
}

// A rehearsal applies commands to a state without logging them.
type rehearsal struct {
	s   *state.State
	now time.Time
}

// apply reports whether the state accepted the command.
func (r *rehearsal) apply(c state.Command) bool {
	c.At = r.now
	next, res := state.Apply(r.s, state.Entry{Index: r.s.Index + 1, Term: r.s.Term, Command: &c})
	if res.Refused != "" {
		return false
	}
	r.s = next
	return true
}

// finish completes every start and stop in progress on a responsive node.
func (r *rehearsal) finish() {
	for _, g := range r.s.Definition.ResourceGroups {
		for _, node := range g.Nodes {
			i := r.s.Instance(g.Name, node)
			if !i.Held || i.State != state.Acquiring && i.State != state.Releasing || !r.s.Node(node).Alive() {
				continue
			}
			outcome := state.OutcomeOnline
			if i.State == state.Releasing {
				outcome = state.OutcomeReleased
			}
			r.apply(state.Command{Report: &state.Report{Node: node, Incarnation: i.Incarnation, Group: g.Name,
				Generation: i.Generation, Outcome: outcome, Applied: r.s.Index}})
		}
	}
}
