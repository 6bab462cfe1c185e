package scheduler

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

var logIsOff = concern.Concern{Code: problem.StartLosesData.Code, Group: "a", What: "its log is off"}

// A restart was refused, and then the return of the home node moved the group and lost its writes.
func TestFallbackWaitsWhileAStopWouldLoseData(t *testing.T) {
	w := newGateWorld(t, cluster.FallbackToHigherPriority)
	w.raise("n2", logIsOff)
	w.after(0, false)
	w.after(time.Hour, false)
	if said := strings.Join(Explain(w.s, "a", w.wall).Sentences, " "); !strings.Contains(said, "its log is off") {
		t.Errorf("explain says: %s", said)
	}
	w.raise("n2")
	w.planner.Plan(w.s, w.now, w.wall)
	w.after(time.Hour, true)
}

func TestFallbackWaitsForAdviceButALostLinkDoesNot(t *testing.T) {
	for node, code := range map[string]string{"n1": problem.StandbyDiffers.Code, "n2": problem.DataOutside.Code} {
		w := newGateWorld(t, cluster.FallbackToHigherPriority)
		w.raise(node, concern.Concern{Code: code, Group: "a", What: "it may lose rows", Blocks: true})
		w.after(0, false)
		if waiting := w.after(time.Hour, false).Waiting; len(waiting) != 1 || waiting[0].To != "n1" || waiting[0].For.Code != code {
			t.Errorf("the plan says that this waits: %+v", waiting)
		}
		if said := strings.Join(Explain(w.s, "a", w.wall).Sentences, " "); !strings.Contains(said, "does not move to n1 by itself, because a warning is open") {
			t.Errorf("explain says: %s", said)
		}
		w.link("n2", false)
		w.after(0, false)
		w.after(w.patience, true)
	}
}

func TestAdviceOnlyRanksTheNodesOfARecovery(t *testing.T) {
	for want, warned := range map[string][]string{"n3": {"n2"}, "n2": {"n2", "n3"}} {
		w := &gateWorld{planWorld: newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{member("a", cluster.NeverFallback, "n1", "n2", "n3")}})}
		w.online("a", "n1")
		for _, node := range warned {
			w.raise(node, concern.Concern{Code: problem.ConfigDiffers.Code, Group: "a", What: "a file differs"})
		}
		w.report("a", "n1", state.OutcomeAppFailed)
		if d := Plan(w.s, start).Decisions; len(d) != 1 || d[0].To != want {
			t.Errorf("with warnings of %v the plan is %+v, want a move to %s", warned, d, want)
		}
	}
}

func TestWarningOfLossKeepsNoGroupOnABrokenNode(t *testing.T) {
	w := newGateWorld(t, cluster.NeverFallback)
	w.raise("n2", logIsOff)
	w.link("n2", false)
	w.after(0, false)
	w.after(w.patience, true)
}

// The child stops first, so the look for lost data must come before a release that is no fallback.
func TestPlanNamesTheGroupsThatStopForAPreference(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{
		ResourceGroups: []cluster.ResourceGroup{member("a", cluster.FallbackToHigherPriority, "n1", "n2"),
			member("b", cluster.NeverFallback, "n1", "n2"), member("c", cluster.NeverFallback, "n1", "n2")},
		Dependencies: []cluster.Dependency{{Parent: "a", Child: "b"}}})
	for _, group := range []string{"a", "b", "c"} {
		w.online(group, "n2")
	}
	r := Plan(w.s, start)
	if !slices.Equal(r.Preferred, []Preference{{Group: "a", To: "n1"}, {Group: "b"}}) || len(r.Decisions) != 1 || r.Decisions[0].Group != "b" || !r.MayServePreference(r.Decisions[0]) {
		t.Errorf("the plan is %+v", r)
	}
	if r.MayServePreference(Decision{Op: OpRelease, Cause: state.CauseFailure}) || r.MayServePreference(Decision{Op: OpAcquire}) {
		t.Error("a failover would wait for the look")
	}
	w.do(state.Command{Concerns: &concern.Report{Node: "n2", Incarnation: w.s.Nodes["n2"].Incarnation, Source: "test", List: []concern.Concern{logIsOff}}})
	if r = Plan(w.s, start); len(r.Preferred)+len(r.Decisions) > 0 || r.MayServePreference(Decision{Op: OpRelease, Cause: state.CauseParent}) {
		t.Errorf("with a warning the plan is %+v", r)
	}
}

func TestFallbackWaitsForAChildThatCannotBeReleased(t *testing.T) {
	w := &gateWorld{planWorld: newPlanWorld(t, &cluster.Definition{
		ResourceGroups: []cluster.ResourceGroup{member("a", cluster.FallbackToHigherPriority, "n1", "n2"), member("b", cluster.NeverFallback, "n3")},
		Dependencies:   []cluster.Dependency{{Parent: "a", Child: "b"}}})}
	w.online("a", "n2")
	w.online("b", "n3")
	w.raise("n3", concern.Concern{Code: problem.CannotLeave.Code, Group: "b", What: "a container has its mount"})
	if p := Plan(w.s, start); len(p.Decisions) > 0 || len(p.Waiting) != 1 {
		t.Errorf("the plan is %+v, and %+v waits", p.Decisions, p.Waiting)
	}
}
