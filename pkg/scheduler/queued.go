package scheduler

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/scheduler/rehearsal"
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
	out, r := map[string]Start{}, rehearsal.Run{State: v, Now: now}
	// In the longest chain each group stops after the one before it, and then starts after it.
	for range 2*len(v.Definition.ResourceGroups) + 2 {
		before := r.State
		for _, d := range plan.Decisions {
			if _, known := out[d.Group]; r.Apply(d.Command()) && d.Op == OpAcquire && !known {
				start := Start{Node: d.Node, Reason: waits[d.Group]}
				if start.Reason == "" {
					start.Reason = d.Reason
				}
				out[d.Group] = start
			}
		}
		if r.Finish(); r.State == before {
			break
		}
		plan = hastyPlan(r.State, now)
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
