package scheduler

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// together has the groups web and db in one same-node set, online on n1. Only web has a condition.
func together(t *testing.T, c cluster.Condition) *planWorld {
	t.Helper()
	nodes := []string{"n1", "n2"}
	w := newPlanWorld(t, &cluster.Definition{Conditions: []cluster.Condition{c},
		ResourceGroups: []cluster.ResourceGroup{{Name: "web", Nodes: nodes, Fallback: cluster.NeverFallback, Conditions: []string{c.Name}},
			{Name: "db", Nodes: nodes, Fallback: cluster.NeverFallback}},
		Dependencies: []cluster.Dependency{{SameNode: []string{"web", "db"}}}})
	w.check(true, "n1", "n2")
	w.online("web", "n1")
	w.online("db", "n1")
	return w
}

func TestGroupDoesNotReturnToPlacementThatConditionEnded(t *testing.T) {
	for _, placed := range []string{"web", "db"} {
		for _, required := range []bool{false, true} {
			c := proxy
			c.Required = required
			w := &mixWorld{planWorld: together(t, c)}
			w.do(state.Command{MoveGroup: &state.MoveGroup{Group: placed, Node: "n1"}})
			w.check(false, "n1")
			w.settleUnevenly(nil, true)
			if on, _ := w.s.Groups["web"].Holder(); on != "n2" {
				t.Fatalf("%s placed, required %v: web is on %q", placed, required, on)
			}
			w.check(true, "n1")
			w.want()
		}
	}
}

func TestClearDoesNotRepeatFailedMoveOfSameNodeSet(t *testing.T) {
	w := &mixWorld{planWorld: together(t, proxy)}
	w.do(state.Command{MoveGroup: &state.MoveGroup{Group: "db", Node: "n2"}})
	for _, d := range Plan(w.s, start).Decisions {
		w.do(d.Command())
		w.report(d.Group, d.Node, state.OutcomeReleased)
	}
	w.online("db", "n2")
	w.acquiring("web", "n2")
	w.report("web", "n2", state.OutcomeAcquireFailed)
	w.settleUnevenly(nil, true)
	if on, _ := w.s.Groups["db"].Holder(); on != "n1" {
		t.Fatalf("db is on %q", on)
	}
	w.do(state.Command{ClearGroup: &state.ClearGroup{Group: "web", Changes: true}})
	w.want()
}
