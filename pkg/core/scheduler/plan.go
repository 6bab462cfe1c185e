package scheduler

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// A Result is a plan.
type Result struct {
	Decisions []Decision
	Notes     []Note
	// Preferred lists the stops that a warning would call off.
	Preferred []Preference
	// Waiting lists the moves for a preference that advice holds back.
	Waiting []Wait
	// Next is when a timer will change the plan for this same state, or zero if never.
	Next time.Time
}

// Plan returns the next steps for the state. All its decisions can be committed now. Steps that depend on them are
// planned once their effects are in the state. It assumes that each cause will last; a leader uses a Planner.
func Plan(v *state.State, now time.Time) Result {
	if v == nil || v.Definition == nil {
		return Result{}
	}
	m := newModel(v, now)
	m.decide()
	return m.res
}

// decide builds the plan, step by step.
func (m *model) decide() {
	m.mustLeave()  // groups that must stop, wherever they go next
	arrange(m)     // where each group goes
	m.releases()   // dependants first
	m.acquires()   // dependencies first
	m.giveUps()    // failed groups that no node can take
	m.resets()     // nodes that must give up their lease
	m.timersFire() // delayed fallbacks that are under way
	m.res.Preferred = preferred(m)
}
