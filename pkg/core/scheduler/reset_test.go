package scheduler

import (
	"slices"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestFailedStopResetsItsNodeOnlyIfThatEndsAnOutage(t *testing.T) {
	for name, c := range map[string]struct {
		down   bool
		before func(*planWorld)
		resets bool
	}{
		"the service is down":  {true, func(*planWorld) {}, true},
		"it may still serve":   {false, func(*planWorld) {}, false},
		"it is to be offline":  {true, func(w *planWorld) { w.do(state.Command{OfflineGroup: &state.OfflineGroup{Group: "db"}}) }, false},
		"quorum would be lost": {true, func(w *planWorld) { w.crash("n3") }, false},
		"no other node would run": {true, func(w *planWorld) {
			w.do(state.Command{NodeServices: &state.NodeServices{Nodes: []string{"n2"}, Stop: state.StopMove}})
		}, false},
		"another is suspended": {true, func(w *planWorld) {
			w.online("web", "n1")
			w.do(state.Command{SuspendGroup: &state.SuspendGroup{Group: "web"}})
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{
				{Name: "db", Nodes: []string{"n1", "n2"}, OnReleaseFailure: cluster.OnReleaseFailureAuto}, {Name: "web"}}})
			w.online("db", "n1")
			w.releasing("db", "n1")
			c.before(w)
			i := w.s.Instance("db", "n1")
			w.do(state.Command{Report: &state.Report{Node: "n1", Incarnation: i.Incarnation, Group: "db", Generation: i.Generation,
				Outcome: state.OutcomeReleaseFailed, Down: c.down}})
			plan := Plan(w.s, start).Decisions
			if slices.ContainsFunc(plan, func(d Decision) bool { return d.Op == OpReset }) != c.resets {
				t.Errorf("%+v", plan)
			}
			if slices.ContainsFunc(plan, func(d Decision) bool { return d.Op == OpAcquire && d.Group == "db" }) {
				t.Errorf("it starts elsewhere without a proof: %+v", plan)
			}
		})
	}
}
