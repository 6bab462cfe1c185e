package nodeplan

import "github.com/holdfast-ha/holdfast/pkg/core/state"

// unclaimed reports whether the node leaves a group alone because the cluster has not taken it over yet; see
// state.Unclaimed. Such a group is outside any lease: it neither arms the deadman nor is a reason for a reset.
//
// A restarted daemon may have a state from before the group was started here. Its deadman is armed then, so it does not
// trust that state until it has caught up.
func (l *localPlan) unclaimed(name string, g LocalGroup) bool {
	return !g.Unwanted && g.Started == 0 && g.Busy != Starting && g.Busy != Stopping && (l.view.CaughtUp || !l.view.Armed) &&
		state.Unclaimed(l.v, name, l.name)
}

// leaveAlone plans an unclaimed group: the node only looks at it.
func (l *localPlan) leaveAlone(name string, g LocalGroup) {
	if g.Busy == Idle && g.Seen == NotProbed {
		l.do(LocalAction{Kind: DoProbe, Group: name, Reason: "to know what runs here"})
	}
}
