package scheduler

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// This file holds the rule for stopping a service that has not failed, and that nobody has asked to stop: the cause
// has lasted, it still holds, and another node is ready and better off. docs/reference/healthy-services.md lists the callers.
//
// The rule only delays or drops a release. It grants nothing and extends no lease, so it cannot give a group to two
// nodes. The end of a lease does not pass it.

// A StopCase is a reason to stop a healthy service.
type StopCase struct {
	Holds  bool // the newest observation still shows the cause
	Lasted time.Duration
	// StopPatience is how long the cause must last. It is 0 if a check has already waited by its own setting.
	Patience time.Duration
	Refuge   bool // another node is ready for the service, and is not known to share the cause
}

// Passes reports whether the service may be stopped now.
func (c StopCase) Passes() bool { return c.Holds && c.Refuge && c.Lasted >= c.Patience }

// Evidence ends the sentence of the event for a case that passes.
func (c StopCase) Evidence(target string) string {
	if c.Patience == 0 {
		return "; " + target + " is ready"
	}
	return "; this has lasted for " + c.Lasted.Round(100*time.Millisecond).String() + " and still holds, and " + target + " is ready"
}

// StopPatience returns how long a cause on the node must last: the tolerance, or the silence limit of a profile without
// one. An empty name stands for any node that is not migrating.
func StopPatience(v *state.State, node string) time.Duration {
	return cmp.Or(state.Tolerance(v, node), state.Timings(v, node).Silence)
}

// Refuge returns a node other than from that is ready for the group as far as the log knows, or "". It serves a node
// that must decide without the planner. If that node is cut off, the log's news of the others' networks is too old.
func Refuge(v *state.State, group, from string, cutOff bool) string {
	if v.Definition == nil || v.Definition.Group(group) == nil {
		return ""
	}
	g, unready := v.Definition.Group(group), v.Concerns.Unready()
	for _, name := range g.Nodes {
		n := v.Node(name)
		if name == from || n == nil || n.Dead != nil || n.Lost != nil && !cutOff {
			continue
		}
		if (n.Services == state.ServicesOn || n.Services == state.ServicesManual) && n.Quarantined == "" && unready(group, name) == "" &&
			(cutOff || !slices.ContainsFunc(v.Definition.NetworksOf(g), n.NetworkDown)) {
			return name
		}
	}
	return ""
}

// healing is how many times faster a cause is forgotten than it builds up.
const healing = 4

// A Spell measures how long a cause has lasted, on a clock that nobody sets. A short break does not start it anew,
// because a link that is down nearly all the time serves nobody either.
type Spell struct {
	holds  bool
	at     lease.Instant
	lasted time.Duration
}

// Observe records whether the cause holds now, and returns how long it has lasted. When the cause ends, no more than
// the patience is remembered.
func (s *Spell) Observe(holds bool, now lease.Instant, patience time.Duration) time.Duration {
	if passed := now.Sub(s.at); s.holds {
		s.lasted += passed
	} else {
		s.lasted = max(min(s.lasted, patience)-healing*passed, 0)
	}
	s.holds, s.at = holds, now
	return s.lasted
}
