package simulate

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// tiers runs db on n1, and its child app and grandchild web on n2.
func tiers(more ...cluster.Dependency) *world {
	d := &cluster.Definition{Name: "c", Nodes: []cluster.Node{{Name: "n1"}, {Name: "n2"}},
		ResourceGroups: []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n1", "n2"}}, {Name: "app", Nodes: []string{"n2", "n1"}}, {Name: "web", Nodes: []string{"n2", "n1"}}},
		Dependencies:   append([]cluster.Dependency{{Parent: "db", Child: "app"}, {Parent: "app", Child: "web"}}, more...)}
	d.Defaults()
	w := newWorld(d, time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC))
	w.admit(state.Command{NodeServices: &state.NodeServices{Nodes: d.NodeNames(), Start: state.StartAuto}})
	w.settle()
	return w
}

// whileStopsHang settles a world in which only starts come to an end.
func (w *world) whileStopsHang() {
	for range 10 {
		for _, d := range scheduler.Plan(w.s, w.now).Decisions {
			if w.decide(d); d.Op == scheduler.OpAcquire {
				w.act(d.Node, w.machines[d.Node], w.def.Group(d.Group))
			}
		}
	}
}

func (w *world) expectSteps(t *testing.T, when string, want ...string) {
	t.Helper()
	var got []string
	for _, d := range w.step.Decisions {
		got = append(got, d.Op+" "+d.Group)
	}
	if !slices.Equal(got, want) || len(w.step.Failed) > 0 {
		t.Errorf("%s: got %q, want %q; %q", when, got, want, w.step.Failed)
	}
	w.step = &StepReport{}
}

func TestCrashedParentStartsWhileItsChildrenStop(t *testing.T) {
	w := tiers()
	w.step = &StepReport{}
	w.crash("n1")
	w.whileStopsHang()
	w.expectSteps(t, "while web stops", "release web", "acquire db")
	w.settle()
	w.expectSteps(t, "afterwards", "release app", "acquire app", "acquire web")
}

func TestOperatorTakesOverAChildThatWasToRestart(t *testing.T) {
	w := tiers()
	w.crash("n1")
	w.whileStopsHang()
	w.step = &StepReport{}
	w.must(state.Command{SuspendGroup: &state.SuspendGroup{Group: "app"}})
	w.must(state.Command{ResumeGroup: &state.ResumeGroup{Group: "app"}})
	w.settle()
	w.expectSteps(t, "after the resume", "acquire web")
}

func TestParentWaitsForItsChildren(t *testing.T) {
	for what, c := range map[string]struct {
		more  []cluster.Dependency
		event func(*world)
	}{
		"a move": {nil, func(w *world) {
			w.must(state.Command{MoveGroup: &state.MoveGroup{Group: "db", Node: "n2"}})
		}},
		"a crash, with different_nodes": {[]cluster.Dependency{{DifferentNodes: &cluster.DifferentNodes{High: []string{"db"}, Low: []string{"app"}}}},
			func(w *world) { w.crash("n1") }},
	} {
		w := tiers(c.more...)
		w.step = &StepReport{}
		c.event(w)
		w.whileStopsHang()
		w.expectSteps(t, what, "release web")
	}
}
