package scheduler

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// failing reports all conditions on a node, of which the named ones fail.
func (w *planWorld) failing(node string, names ...string) {
	w.t.Helper()
	for _, c := range w.s.Definition.Conditions {
		w.do(state.Command{ConditionState: &state.ConditionState{Node: node, Incarnation: w.s.Nodes[node].Incarnation, Condition: c.Name,
			Passing: !slices.Contains(names, c.Name), Sentence: "no answer"}})
	}
}

// routed has a group web with the conditions router, disk and check, of which router fails on all nodes.
func routed(t *testing.T, check cluster.Condition, nodes ...string) *planWorld {
	t.Helper()
	w := newPlanWorld(t, &cluster.Definition{
		Conditions: []cluster.Condition{{Name: "router", Processes: []string{"bird"}}, {Name: "disk", Processes: []string{"iscsid"}}, check},
		ResourceGroups: []cluster.ResourceGroup{{Name: "web", Nodes: nodes, Conditions: []string{"router", "disk", "check"},
			Fallback: cluster.FallbackToHigherPriority}}})
	for _, n := range nodes {
		w.failing(n, "router")
	}
	return w
}

func TestConditionThatFailsEverywhereDoesNotDisableOthers(t *testing.T) {
	w := routed(t, script, "n1", "n2")
	w.online("web", "n1")
	w.want()
	w.check(false, "n1")
	w.says("web", "it moves to n2 in a moment")
	w.waitsUntil(550*time.Millisecond, "n1")
	if d := Plan(w.s, start.Add(time.Second)).Decisions[0]; d.To != "n2" || !strings.Contains(d.Reason, "check has failed on n1") {
		t.Errorf("the move: %+v", d)
	}
	w.check(false, "n2")
	if p := Plan(w.s, start.Add(time.Hour)); len(p.Decisions) != 0 {
		t.Errorf("it moves to a node that is no better: %+v", p.Decisions)
	}
}

func TestGroupMovesOnlyWhereStrictSubsetFails(t *testing.T) {
	w := routed(t, proxy, "n1", "n2", "n3")
	w.online("web", "n1")
	w.failing("n1", "router", "check")
	w.failing("n2", "disk")
	w.failing("n3", "router", "disk")
	w.want()
	w.says("web", "disk has failed on n3")

	w.failing("n1", "router", "check", "disk")
	w.failing("n2", "router", "disk")
	w.failing("n3", "router")
	if p := Plan(w.s, start); len(p.Decisions) != 1 || p.Decisions[0].To != "n3" {
		t.Errorf("it does not take the node that fails the fewest: %+v", p.Decisions)
	}
}

func TestPlacementYieldsToNodeThatFailsLess(t *testing.T) {
	w := routed(t, proxy, "n1", "n2")
	w.failing("n1", "router", "check")
	w.want("acquire web n2")
	w.online("web", "n2")
	move := state.Command{MoveGroup: &state.MoveGroup{Group: "web", Node: "n1"}}
	if got := Admit(w.s, &move, start).Refused; !strings.Contains(got, "check has failed on n1") || !strings.HasSuffix(got, "query condition check") {
		t.Errorf("the move to a worse node: %q", got)
	}
	w.do(move)
	w.want()
	w.check(true, "n1")
	w.want("release web n2")
}
