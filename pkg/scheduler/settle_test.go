package scheduler

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// randomCluster mixes conditions with every kind of dependency.
func randomCluster(r *rand.Rand) *cluster.Definition {
	d := &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{concurrent("cache")}, Conditions: []cluster.Condition{
		{Name: "c0", Processes: []string{"x"}}, {Name: "c1", Processes: []string{"y"}, Required: r.IntN(2) == 0},
		{Name: "c2", Group: "cache", Required: r.IntN(2) == 0}}}
	for i := range 4 {
		g := cluster.ResourceGroup{Name: fmt.Sprint("g", i), Startup: oneOf(r, cluster.OnlineOnHomeNode, cluster.OnlineOnFirstAvailable),
			Fallover: oneOf(r, cluster.FalloverToNextPriority, cluster.FalloverToNextPriority, cluster.FalloverBringOffline),
			Fallback: oneOf(r, cluster.NeverFallback, cluster.FallbackToHigherPriority)}
		for _, k := range r.Perm(3)[r.IntN(2):] {
			g.Nodes = append(g.Nodes, fmt.Sprint("n", k+1))
		}
		for _, c := range d.Conditions {
			if r.IntN(3) == 0 {
				g.Conditions = append(g.Conditions, c.Name)
			}
		}
		d.ResourceGroups = append(d.ResourceGroups, g)
	}
	for _, x := range []cluster.Dependency{{Apart: []string{"g1", "g0"}}, {Apart: []string{"g0", "g3"}}, {SameNode: []string{"g1", "g2"}},
		{Parent: "g2", Child: "g3"}, {DifferentNodes: &cluster.DifferentNodes{High: []string{"g2"}, Low: []string{"g3"}}}} {
		if r.IntN(2) == 0 {
			d.Dependencies = append(d.Dependencies, x)
		}
	}
	return d
}

func oneOf[T any](r *rand.Rand, list ...T) T { return list[r.IntN(len(list))] }

func randomStep(r *rand.Rand) state.Command {
	node, group := oneOf(r, "n1", "n2", "n3"), fmt.Sprint("g", r.IntN(4))
	report := &state.ConditionState{Node: node, Incarnation: 1, Condition: oneOf(r, "c0", "c1"), Passing: r.IntN(3) > 0}
	return oneOf(r, state.Command{ConditionState: report}, state.Command{ConditionState: report}, state.Command{ConditionState: report},
		state.Command{MoveGroup: &state.MoveGroup{Group: group, Node: node}},
		state.Command{NodeServices: &state.NodeServices{Nodes: []string{node}, Stop: state.StopMove}},
		state.Command{NodeServices: &state.NodeServices{Start: state.StartAuto}},
		state.Command{OfflineGroup: &state.OfflineGroup{Group: "cache", Node: node}},
		state.Command{OnlineGroup: &state.OnlineGroup{Group: "cache"}})
}

// Whatever fails where, the plans come to an end, nothing runs against a required condition, and no group is stopped
// by an optional move only to start again where it was.
func TestConditionsAndPairsSettle(t *testing.T) {
	for seed := range uint64(300) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			w := newPlanWorld(t, randomCluster(r))
			for range 40 {
				if c := randomStep(r); Admit(w.s, &c, start).Refused == "" {
					w.do(c)
				}
				w.wantNoVainMove(w.settle())
				w.wantRequiredToPass()
			}
		})
	}
}

func (w *planWorld) wantNoVainMove(decisions []Decision) {
	w.t.Helper()
	left := map[string]Decision{}
	for _, d := range decisions {
		if was := left[d.Group]; d.Op == OpAcquire && was.Node == d.Node && was.To != "" && (was.Cause == state.CauseApart || was.Cause == state.CauseCondition) {
			w.t.Fatalf("a move for nothing: %+v", decisions)
		}
		left[d.Group] = d
	}
}

func (w *planWorld) wantRequiredToPass() {
	w.t.Helper()
	for _, g := range w.s.Definition.ResourceGroups {
		node, _ := w.s.Groups[g.Name].Holder()
		for _, name := range g.Conditions {
			c := w.s.Definition.Condition(name)
			if r, _ := w.s.ConditionOn(c, node); node != "" && c.Required && !r.Passing {
				w.t.Fatalf("%s runs on %s, where %s does not pass", g.Name, node, name)
			}
		}
	}
}
