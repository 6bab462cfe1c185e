package nodeplan

import "github.com/holdfast-ha/holdfast/pkg/core/state"

// A StandbyDuty is what a node does about the standby of a replicated group.
type StandbyDuty string

const (
	LeaveStandby StandbyDuty = "leave" // neither start nor stop it
	RunStandby   StandbyDuty = "run"
	// RestStandby means: stop it, and report Stopped, or Failed if it cannot be stopped. The stop of the node's services
	// waits while the log calls the standby Starting or Running.
	RestStandby StandbyDuty = "rest"
)

// Standby returns what an incarnation does about its standby of the group now. A restarted daemon asks only once it has
// caught up, because an older state may not know that the node holds the group, or that its copy is kept.
func Standby(v *state.State, group, node string, incarnation uint64) StandbyDuty {
	g := v.Groups[group]
	if g == nil || g.Copies == nil || !v.Definition.Group(group).Has(node) || !v.Current(node, incarnation) || v.Instance(group, node).Held {
		return LeaveStandby
	}
	switch v.Nodes[node].Services {
	case state.ServicesOn, state.ServicesManual:
		if !g.Suspended {
			return RunStandby
		}
	case state.ServicesStopping:
		if primaryStops(v, g) && g.Copies.IsActive(node) {
			return RunStandby
		}
		return RestStandby
	}
	return LeaveStandby
}

// primaryStops reports whether the group's holder is about to release it. A standby that stays for those last writes
// keeps its copy current, so that either node can start the group next time.
func primaryStops(v *state.State, g *state.Group) bool {
	holder, i := g.Holder()
	if i == nil || g.Suspended || !v.Nodes[holder].Alive() || i.Incarnation != v.Nodes[holder].Incarnation {
		return false
	}
	runs := i.State == state.Online || i.State == state.Acquiring
	return i.State == state.Releasing || runs && v.Nodes[holder].Services == state.ServicesStopping
}
