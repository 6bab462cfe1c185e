package scheduler

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// inErrorOn returns a world in which no node could take group a, and a leader of the given format gave it up.
func inErrorOn(t *testing.T, format int) *planWorld {
	t.Helper()
	w := twoGroups(t)
	boot := func(node, id string) {
		w.do(state.Command{NodeBoot: &state.NodeBoot{Node: node, BootID: id, AllStopped: true, Format: format}})
	}
	boot("n1", "n1-boot")
	boot("n2", "n2-boot")
	for range 2 {
		for _, d := range Plan(w.s, start).Decisions {
			c := d.Command()
			w.do(c)
			if d.Op == OpAcquire {
				i := w.s.Instance(d.Group, d.Node)
				outcome := state.OutcomeOnline
				if d.Group == "a" {
					outcome = state.OutcomeAcquireFailed
				}
				w.do(state.Command{Report: &state.Report{Node: d.Node, Incarnation: 1, Group: d.Group, Generation: i.Generation, Outcome: outcome}})
			}
		}
	}
	plan := Plan(w.s, start)
	if len(plan.Decisions) != 1 || plan.Decisions[0].Op != OpGiveUp {
		t.Fatalf("%+v", plan.Decisions)
	}
	w.do(plan.Decisions[0].Command())
	return w
}

// The planner asks to be run again when the retry is due, and not before.
func TestRetryWakesPlanner(t *testing.T) {
	w := inErrorOn(t, 9)
	p := Plan(w.s, start)
	if len(p.Decisions) != 0 || !p.Next.Equal(start.Add(15*time.Second)) {
		t.Fatalf("%+v", p)
	}
	if p := Plan(w.s, p.Next); len(p.Decisions) != 1 || p.Decisions[0].Op != OpAcquire || p.Decisions[0].Group != "a" {
		t.Fatalf("%+v", p)
	}
}

// A retry's clean-up fails, and the group's policy is to reset the node. That policy is meant for a release that others
// wait for. A failed retry resets no node, or one node after another would go down with everything on it.
func TestFailedRetryResetsNoNode(t *testing.T) {
	w := inErrorOn(t, 9)
	d := w.s.Definition.Clone()
	d.Group("a").OnReleaseFailure = cluster.OnReleaseFailureReset
	w.do(state.Command{SetDefinition: &state.SetDefinition{Base: w.s.DefinitionVersion, Definition: d}})
	stuck := func(s *state.State) {
		t.Helper()
		p := Plan(s, start.Add(time.Minute))
		if len(p.Decisions) != 1 || p.Decisions[0].Op != OpAcquire {
			t.Fatalf("%+v", p.Decisions)
		}
		w.do(p.Decisions[0].Command())
		node := p.Decisions[0].Node
		w.do(state.Command{Report: &state.Report{Node: node, Incarnation: 1, Group: "a", Generation: w.s.Instance("a", node).Generation, Outcome: state.OutcomeReleaseFailed}})
	}
	before := w.s
	stuck(w.s)
	if p := Plan(w.s, start.Add(time.Minute)); len(p.Decisions) != 0 {
		t.Errorf("%+v", p.Decisions)
	}
	w.s = before
	w.do(state.Command{ClearGroup: &state.ClearGroup{Group: "a"}}) // the operator wants it
	stuck(w.s)
	if p := Plan(w.s, start.Add(time.Minute)); len(p.Decisions) == 0 {
		t.Error("the operator's own try ends without the reset that the group asks for")
	}
}

func TestNodeThatIsHeardAgainIsTriedAtOnce(t *testing.T) {
	w := twoGroups(t)
	for _, n := range []string{"n1", "n2"} {
		w.do(state.Command{NodeBoot: &state.NodeBoot{Node: n, BootID: n + "-boot", AllStopped: true, Format: state.Format}})
	}
	// tryAll lets every start of a fail, and returns where it was tried.
	tryAll := func() (tried string) {
		for range 4 {
			for _, d := range Plan(w.s, start).Decisions {
				if w.do(d.Command()); d.Op == OpAcquire && d.Group == "a" {
					tried += d.Node
					w.do(state.Command{Report: &state.Report{Node: d.Node, Incarnation: 1, Group: "a",
						Generation: w.s.Instance("a", d.Node).Generation, Outcome: state.OutcomeAcquireFailed}})
				}
			}
		}
		return tried
	}
	lose := state.Command{NodeLost: &state.NodeLost{Node: "n2", Incarnation: 1}}
	find := state.Command{NodeFound: &state.NodeFound{Node: "n2", Incarnation: 1}}
	w.do(lose)
	if tried := tryAll(); tried != "n1" || w.s.Groups["a"].Phase != state.PhaseError {
		t.Fatalf("while n2 is silent, a was tried on %q, and its phase is %s", tried, w.s.Groups["a"].Phase)
	}
	w.do(find)
	if tried := tryAll(); !strings.Contains(tried, "n2") {
		t.Fatalf("after the return of n2, a was tried on %q", tried)
	}
	w.do(lose)
	w.do(find)
	if tried := tryAll(); tried != "" {
		t.Errorf("a has failed on n2 too, but a hiccup there has ended its pause: it was tried on %q", tried)
	}
}
