package scheduler

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// Queued returns the groups that the cluster will start unaided if all work in progress succeeds: those between their
// stop on one node and their start on the next, and those waiting for a group that is starting. It lets operators and
// monitoring tell a move from an outage, and decides nothing.
func Queued(v *state.State, now time.Time) map[string]RehearsedStart {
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
	r := Rehearsal{State: v, Now: now}
	return r.Starts(plan.Decisions, waits)
}

// hastyPlan is like Plan, but no start waits for the report of a condition.
func hastyPlan(v *state.State, now time.Time) Result {
	m := newModel(v, now)
	m.checks.hasty = true
	m.decide()
	return m.res
}
