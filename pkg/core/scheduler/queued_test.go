package scheduler

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func (w *planWorld) queued(want string) {
	w.t.Helper()
	var got []string
	all := Queued(w.s, start)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if holder, _ := w.s.Groups[name].Holder(); holder == "" {
			got = append(got, name+" "+all[name].Node)
		}
	}
	if strings.Join(got, ", ") != want {
		w.t.Errorf("queued: %q, wanted %q", got, want)
	}
}

// Between the stop on one node and the decision to start it on the next, a group runs nowhere and nothing is under way.
func TestGroupIsQueuedMidMove(t *testing.T) {
	w := acquiringOnN1(t)
	w.do(state.Command{OfflineGroup: &state.OfflineGroup{Group: "b"}})
	w.report("a", "n1", state.OutcomeOnline)
	w.queued("")
	w.do(state.Command{MoveGroup: &state.MoveGroup{Group: "a", Node: "n2"}})
	w.do(Plan(w.s, start).Decisions[0].Command())
	w.report("a", "n1", state.OutcomeReleased)
	before := w.s.Index
	w.queued("a n2")
	if w.s.Index != before || w.s.Instance("a", "n2").Held {
		t.Error("the state has changed")
	}
}

func TestChildIsQueuedWhileParentIsStarting(t *testing.T) {
	w := acquiringOnN1(t)
	w.s.Definition.Dependencies = []cluster.Dependency{{Parent: "a", Child: "b"}}
	w.queued("b n2")
	if got := Queued(w.s, start)["b"].Reason; got != "it starts after its parent a is online" {
		t.Errorf("the reason: %q", got)
	}
	w.do(state.Command{MoveGroup: &state.MoveGroup{Group: "a", Node: "n2"}})
	w.releasing("a", "n1")
	w.queued("b n2")

	// No start is promised if it needs an operator or an unresponsive node.
	running := w.s
	w.lost("n1")
	w.queued("")
	w.s = running
	w.do(state.Command{OfflineGroup: &state.OfflineGroup{Group: "a"}})
	w.queued("")
}

func BenchmarkQueued(b *testing.B) {
	s := bigState(b, 32, 256, false)
	for b.Loop() {
		Queued(s, start)
	}
	b.ReportMetric(float64(len(Queued(s, start))), "groups")
}
