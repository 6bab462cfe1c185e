package scheduler

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// About one cluster in 3,000 still shows a single needless stop, for example because a more important group takes
// the capacity that a moving one had aimed at. None may show planning that does not end.
var mixes = flag.Uint64("mixes", 300, "the number of random clusters in TestRandomMixesSettle")

// randomCluster mixes conditions with every policy and every kind of dependency.
func randomCluster(r *rand.Rand) *cluster.Definition {
	d := &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{concurrent("cache")}, Conditions: []cluster.Condition{
		{Name: "c0", Processes: []string{"x"}}, {Name: "c1", Processes: []string{"y"}, Required: r.IntN(2) == 0},
		{Name: "c2", Group: "cache", Required: r.IntN(2) == 0}}}
	nodes, capacity := 2+r.IntN(2), oneOf(r, 0, 0, 0, 2, 3)
	for k := range nodes {
		d.Nodes = append(d.Nodes, cluster.Node{Name: fmt.Sprint("n", k+1), Capacity: capacity})
		d.ResourceGroups[0].Nodes = append(d.ResourceGroups[0].Nodes, d.Nodes[k].Name)
	}
	for i := range 2 + r.IntN(3) {
		g := cluster.ResourceGroup{Name: fmt.Sprint("g", i), Weight: 1, Priority: oneOf(r, 0, 0, 0, 1),
			Startup:  oneOf(r, cluster.OnlineOnHomeNode, cluster.OnlineOnFirstAvailable, cluster.OnlineOnFirstAvailable, cluster.OnlineUsingDistribution),
			Fallover: oneOf(r, cluster.FalloverToNextPriority, cluster.FalloverToNextPriority, cluster.FalloverUsingDNP, cluster.FalloverBringOffline),
			Fallback: oneOf(r, cluster.NeverFallback, cluster.FallbackToHigherPriority, cluster.FallbackToHigherPriority)}
		if g.Startup == cluster.OnlineUsingDistribution {
			g.Fallback = cluster.NeverFallback
		}
		for _, k := range r.Perm(nodes)[oneOf(r, 0, 0, 0, 1):] {
			g.Nodes = append(g.Nodes, d.Nodes[k].Name)
		}
		for _, c := range d.Conditions {
			if r.IntN(4) == 0 {
				g.Conditions = append(g.Conditions, c.Name)
			}
		}
		d.ResourceGroups = append(d.ResourceGroups, g)
	}
	for range 2 + r.IntN(5) {
		d.Dependencies = append(d.Dependencies, randomDependency(r, d))
		if slices.ContainsFunc(d.Validate(), func(p cluster.Problem) bool {
			return strings.HasPrefix(p.Path, "dependencies") || strings.Contains(p.Text, "circle")
		}) {
			d.Dependencies = d.Dependencies[:len(d.Dependencies)-1]
		}
	}
	return d
}

func randomDependency(r *rand.Rand, d *cluster.Definition) cluster.Dependency {
	var names []string
	for _, i := range r.Perm(len(d.ResourceGroups)) {
		names = append(names, d.ResourceGroups[i].Name)
	}
	a, b := names[0], names[1]
	return oneOf(r, cluster.Dependency{Parent: a, Child: b}, cluster.Dependency{Parent: a, Child: b}, cluster.Dependency{Start: a, After: b},
		cluster.Dependency{Stop: a, After: b}, cluster.Dependency{SameNode: names[:2]}, cluster.Dependency{Apart: names[:2]}, cluster.Dependency{Apart: names[:2]},
		cluster.Dependency{DifferentNodes: &cluster.DifferentNodes{High: names[:1], Low: names[1 : 2+r.IntN(2)]}},
		cluster.Dependency{DifferentNodes: &cluster.DifferentNodes{High: names[:2], Low: names[2 : 2+r.IntN(2)]}})
}

func oneOf[T any](r *rand.Rand, list ...T) T { return list[r.IntN(len(list))] }

func randomStep(r *rand.Rand, s *state.State) state.Command {
	node, group := oneOf(r, s.Definition.Nodes...).Name, oneOf(r, s.Definition.ResourceGroups[1:]...).Name
	n := s.Nodes[node]
	if n.Dead != nil {
		return state.Command{NodeBoot: &state.NodeBoot{Node: node, BootID: fmt.Sprint("boot", s.Index), AllStopped: true}}
	}
	report := state.Command{ConditionState: &state.ConditionState{Node: node, Incarnation: n.Incarnation, Condition: oneOf(r, "c0", "c1"), Passing: r.IntN(3) > 0}}
	online := state.Command{NodeServices: &state.NodeServices{Nodes: []string{node}, Start: state.StartAuto}}
	return oneOf(r, report, report, report, report, report, online, online, online,
		state.Command{MoveGroup: &state.MoveGroup{Group: group, Node: node}},
		state.Command{UnsetPriority: &state.UnsetPriority{Group: group}},
		state.Command{OnlineGroup: &state.OnlineGroup{Group: group}},
		state.Command{NodeServices: &state.NodeServices{Nodes: []string{node}, Stop: state.StopMove}},
		state.Command{Proof: &state.Proof{Node: node, Incarnation: n.Incarnation, Kind: state.ProofOperator, Sentence: "test"}},
		state.Command{OfflineGroup: &state.OfflineGroup{Group: "cache", Node: node}},
		state.Command{OnlineGroup: &state.OnlineGroup{Group: "cache"}})
}

// Whatever fails where, and in whatever order the nodes finish their work, the plans come to an end, nothing runs
// against a required condition, and no group is stopped for a move that is then called off.
func TestRandomMixesSettle(t *testing.T) {
	for seed := range *mixes {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			w := &mixWorld{planWorld: newPlanWorld(t, randomCluster(r))}
			for step := range 30 {
				c := randomStep(r, w.s)
				if tried := (Rehearsal{State: w.s, Now: start}); step > 0 && Admit(w.s, &c, start).Refused == "" && tried.Apply(c) {
					w.do(c)
					w.story = append(w.story, asJSON(c))
				}
				w.wantNoVainStop(w.settleUnevenly(r, seed%2 == 0))
				w.wantRequiredToPass()
			}
		})
	}
}

// A mixWorld remembers what has happened, for the report of a failure.
type mixWorld struct {
	*planWorld
	story []string
}

func asJSON[T any](v T) string {
	text, _ := json.Marshal(v)
	return string(text)
}

func (w *mixWorld) fail(what string) {
	w.t.Helper()
	d := w.s.Definition
	w.t.Fatalf("%s\n%s\n%s\n%s\n%s\n%s", what, asJSON(d.Nodes), asJSON(d.Conditions), asJSON(d.ResourceGroups), asJSON(d.Dependencies), strings.Join(w.story, "\n"))
}

// settleUnevenly commits plans until nothing is left to do. Between two plans one random start or stop ends, or all do.
func (w *mixWorld) settleUnevenly(r *rand.Rand, allEnd bool) (all []Decision) {
	for len(all) < 60 {
		plan := Plan(w.s, start).Decisions
		for _, d := range plan {
			w.do(d.Command())
			w.story = append(w.story, fmt.Sprintf("  %s %s on %s [%s %s] %s", d.Op, d.Group, d.Node, d.Cause, d.To, d.Reason))
		}
		all = append(all, plan...)
		var busy [][2]string
		for _, g := range w.s.Definition.ResourceGroups {
			for _, node := range g.Nodes {
				if i := w.s.Instance(g.Name, node); i.State == state.Acquiring || i.State == state.Releasing {
					busy = append(busy, [2]string{g.Name, node})
				}
			}
		}
		if len(busy) == 0 && len(plan) == 0 {
			return all
		}
		if len(busy) > 0 && !allEnd {
			busy = [][2]string{oneOf(r, busy...)}
		}
		for _, x := range busy {
			outcome := state.OutcomeOnline
			if w.s.Instance(x[0], x[1]).State == state.Releasing {
				outcome = state.OutcomeReleased
			}
			w.report(x[0], x[1], outcome)
		}
	}
	w.fail("planning does not end")
	return nil
}

// wantNoVainStop looks for a group that starts again where it stopped, although it was meant to move, or although the
// group that it stopped for has not stopped.
func (w *mixWorld) wantNoVainStop(decisions []Decision) {
	for at, stop := range decisions {
		rest := decisions[at+1:]
		next := slices.IndexFunc(rest, func(d Decision) bool { return d.Group == stop.Group && d.Op == OpAcquire })
		if stop.Op != OpRelease || next < 0 || rest[next].Node != stop.Node {
			continue
		}
		switch stop.Cause {
		case state.CauseFallback, state.CauseApart, state.CauseCondition, state.CauseMove:
			if stop.To != "" && stop.To != stop.Node {
				w.fail("a move for nothing: " + stop.Group)
			}
		case state.CauseParent, state.CauseDependency:
			if !strings.HasSuffix(stop.Reason, "is not online") && !slices.ContainsFunc(rest[:next], func(d Decision) bool {
				return d.Op == OpRelease && strings.Contains(stop.Reason, d.Group)
			}) {
				w.fail("a stop for nothing: " + stop.Group)
			}
		}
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
