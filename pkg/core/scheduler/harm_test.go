package scheduler

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A gateWorld has a group that runs on n2 and prefers n1, and a leader.
type gateWorld struct {
	*planWorld
	planner  Planner
	now      lease.Instant
	wall     time.Time
	patience time.Duration
}

func newGateWorld(t *testing.T, fallback cluster.Fallback) *gateWorld {
	t.Helper()
	g := member("a", fallback, "n1", "n2")
	g.Network = "lan"
	w := newPlanWorld(t, &cluster.Definition{Networks: []cluster.Network{{Name: "lan"}}, ResourceGroups: []cluster.ResourceGroup{g}})
	w.online("a", "n2")
	return &gateWorld{planWorld: w, now: 1, wall: start, patience: StopPatience(w.s, "")}
}

// after lets time pass, and checks whether the leader then stops the group.
func (w *gateWorld) after(d time.Duration, stops bool) Result {
	w.t.Helper()
	w.now, w.wall = w.now.Add(d), w.wall.Add(d)
	r := w.planner.Plan(w.s, w.now, w.wall)
	if len(r.Decisions) > 0 != stops {
		w.t.Fatalf("the plan is %+v", r)
	}
	return r
}

func (w *gateWorld) link(node string, up bool) {
	w.do(state.Command{NetworkState: &state.NetworkState{Node: node, Incarnation: w.s.Nodes[node].Incarnation, Network: "lan", Up: up}})
}

func (w *gateWorld) raise(node string, list ...concern.Concern) {
	w.do(state.Command{Concerns: &concern.Report{Node: node, Incarnation: w.s.Nodes[node].Incarnation, Source: "test", List: list}})
}

func TestLostLinkMovesGroupOnlyIfItLasts(t *testing.T) {
	w := newGateWorld(t, cluster.NeverFallback)
	for range 3 {
		w.link("n2", false)
		w.after(w.patience, false)
		w.link("n2", true)
		w.after(w.patience-1, false)
	}
	w.link("n2", false)
	w.after(w.patience, false)
	if why := w.after(w.patience, true).Decisions[0].Reason; !strings.Contains(why, "still holds, and n1 is ready") {
		t.Error(why)
	}
}

func TestSwitchThatReturnsPortByPortMovesNothing(t *testing.T) {
	w := newGateWorld(t, cluster.NeverFallback)
	w.link("n2", false)
	w.link("n1", false)
	w.after(0, false)
	w.link("n1", true)
	w.after(time.Minute, false)
	w.after(w.patience-1, false)
}

func TestLossFoundByProbesDoesNotWaitTwice(t *testing.T) {
	w := newGateWorld(t, cluster.NeverFallback)
	w.link("n2", false)
	w.raise("n2", concern.Concern{Code: concern.NetworkSilent, Object: "lan", What: "no answers"})
	w.after(0, true)
}

func TestHealthyGroupLeavesOnlyForReadyNode(t *testing.T) {
	for _, fallback := range []cluster.Fallback{cluster.NeverFallback, cluster.FallbackToHigherPriority} {
		w := newGateWorld(t, fallback)
		w.link("n2", fallback != cluster.NeverFallback)
		w.after(0, false)
		w.raise("n1", concern.Concern{Code: "not_ready", Group: "a", Blocks: true, What: "its unit is masked"})
		if notes := w.after(w.patience, false).Notes; len(notes) != 1 || !strings.Contains(notes[0].Sentence, "its unit is masked") {
			t.Errorf("%s: %v", fallback, notes)
		}
		w.raise("n1")
		w.after(time.Hour, false)
		w.after(w.patience, true)
	}
}

func TestFailedGroupTriesUnreadyNodeAtOnce(t *testing.T) {
	w := newGateWorld(t, cluster.NeverFallback)
	w.raise("n1", concern.Concern{Code: "not_ready", Group: "a", Blocks: true, What: "perhaps out of date"})
	w.report("a", "n2", state.OutcomeAppFailed)
	if d := w.after(0, true).Decisions[0]; d.To != "n1" {
		t.Error(d)
	}
}

func TestClockStepDoesNotChangeWait(t *testing.T) {
	for _, step := range []time.Duration{time.Hour, -time.Hour} {
		w := newGateWorld(t, cluster.FallbackToHigherPriority)
		w.after(0, false)
		w.wall = w.wall.Add(step)
		w.after(w.patience-1, false)
		if w.planner.Due(w.now) || !w.planner.Due(w.now+1) {
			t.Error("the next plan is not due at the end of the wait")
		}
		w.after(1, true)
	}
}

func TestForcedStopEndsSuspendedGroupsInOrder(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "db"}, {Name: "app"}},
		Dependencies: []cluster.Dependency{{Parent: "db", Child: "app"}}})
	for _, g := range []string{"db", "app"} {
		w.online(g, "n1")
		w.do(state.Command{SuspendGroup: &state.SuspendGroup{Group: g}})
	}
	w.do(state.Command{NodeServices: &state.NodeServices{Nodes: []string{"n1"}, Stop: state.StopMove}})
	w.want()
	w.do(state.Command{Note: &state.Note{Event: state.EventNodeDownForced, Node: "n1", Sentence: "a shutdown"}})
	for _, g := range []string{"app", "db"} {
		w.want()
		if stops := SuspendedStops(w.s, "n1", start); len(stops) != 1 || stops[0] != g {
			t.Fatalf("it is the turn of %s, not of %v", g, stops)
		}
		w.report(g, "n1", state.OutcomeReleased)
	}
	w.want()
	w.do(state.Command{ResumeGroup: &state.ResumeGroup{Group: "db"}})
	w.want("acquire db n2")
}
