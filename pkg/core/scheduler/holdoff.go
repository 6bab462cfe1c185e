package scheduler

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// This file says how long the planner waits for other reports of a condition before it acts on one.

// holdoffPeriod returns how long after a change on one node another node may still report the same. Their checks are up to
// one interval out of phase, and a report takes a moment to reach the log. The end of a process has no common cause.
func holdoffPeriod(d *cluster.Condition) time.Duration {
	switch {
	case len(d.Ping) > 0:
		return d.Every() + d.Every()/2
	case d.Script != "", d.Endpoint().Given():
		return d.Every() + max(d.Every()/10, 50*time.Millisecond)
	}
	return 0
}

// holdoffOfMove returns the wait before a group leaves a node where the condition has failed since here, for one where it has
// passed since there. The end of a common cause, too, is noticed by one node first.
func holdoffOfMove(d *cluster.Condition, here, there time.Time) (from time.Time, period time.Duration) {
	switch {
	case !there.After(here):
		return here, holdoffPeriod(d)
	case len(d.Processes) > 0 && there.Sub(here) <= time.Duration(d.RiseAfter()+1)*d.Every():
		// A process that was restarted on both nodes at once is back here too, and needs one more check to count.
		return there, d.Every() + d.Every()/10
	case d.Script != "", d.Endpoint().Given():
		return there, ownChecks + holdoffPeriod(d)
	}
	return there, holdoffPeriod(d)
}

// ownChecks is how much later than its twin a service may notice that a common cause has ended. A proxy checks its
// backends on a beat of its own, and nginx shuns a failed one for this long.
const ownChecks = 10 * time.Second

// The first report is expected within the time limit of one check, but at most after longestCheck, plus reportGrace.
const (
	longestCheck = 10 * time.Second
	reportGrace  = 5 * time.Second
)

// holdoffOfFirstReport returns the wait for a node's first report of a condition. The period is 0 if none is expected.
func holdoffOfFirstReport(v *state.State, d *cluster.Condition, node string) (from time.Time, period time.Duration) {
	for _, e := range slices.Backward(v.Events(0)) {
		if e.Name == state.EventConfiguration || e.Name == state.EventNodeUp && e.Node == node {
			return e.At, min(d.Limit(), longestCheck) + reportGrace
		}
	}
	return from, 0
}
