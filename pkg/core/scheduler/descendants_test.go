package scheduler

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// diamonds has levels of two groups, each of which is a child of both groups above. That makes 2^levels paths.
func diamonds(levels int, nodes ...string) *cluster.Definition {
	d := &cluster.Definition{}
	for level := range levels {
		for _, side := range "ab" {
			name := fmt.Sprintf("%c%d", side, level)
			d.ResourceGroups = append(d.ResourceGroups, cluster.ResourceGroup{Name: name, Nodes: nodes})
			for _, above := range "ab" {
				if level > 0 {
					d.Dependencies = append(d.Dependencies, cluster.Dependency{Parent: fmt.Sprintf("%c%d", above, level-1), Child: name})
				}
			}
		}
	}
	return d
}

// settle carries out plans until there is nothing to do, and returns their decisions.
func (w *planWorld) settle() []Decision {
	w.t.Helper()
	var all []Decision
	for range 500 {
		r := Rehearsal{State: w.s, Now: start}
		r.Finish()
		w.s, w.index = r.State, r.State.Index
		plan := Plan(w.s, start).Decisions
		if len(plan) == 0 {
			return all
		}
		for _, d := range plan {
			w.do(d.Command())
		}
		all = append(all, plan...)
	}
	w.t.Fatalf("planning does not end: %+v", all[len(all)-6:])
	return nil
}

func TestDeepDiamondsAreWalkedOnce(t *testing.T) {
	d := diamonds(48, "n1", "n2")
	d.ResourceGroups[0].Nodes, d.ResourceGroups[1].Nodes = []string{"n1"}, []string{"n1"}
	w := newPlanWorld(t, d)
	if started := w.settle(); len(started) != 96 || started[95].Group != "b47" {
		t.Fatalf("%d starts", len(started))
	}
	if gap := Gaps(w.s, start, func(_, _ string) string { return "" })["a47"]; !strings.Contains(gap.Why, "which would run nowhere") {
		t.Errorf("the gap: %+v", gap)
	}
}

func TestDistantDescendantProtectsItsAncestorFromDisplacement(t *testing.T) {
	d := diamonds(48, "n3")
	d.ResourceGroups[0].Nodes = []string{"n1"}
	d.ResourceGroups = append(d.ResourceGroups, cluster.ResourceGroup{Name: "other", Nodes: []string{"n2", "n1"}})
	d.Dependencies = append(d.Dependencies, cluster.Dependency{DifferentNodes: &cluster.DifferentNodes{
		High: []string{"a47"}, Intermediate: []string{"other"}, Low: []string{"a0"}}})
	w := newPlanWorld(t, d)
	w.settle()
	w.crash("n2")
	w.want()
}

func TestFallbackSparesSuspendedDescendant(t *testing.T) {
	d := diamonds(4, "n3")
	d.ResourceGroups[0] = member("a0", cluster.FallbackToHigherPriority, "n1", "n2")
	w := newPlanWorld(t, d)
	w.do(state.Command{NodeServices: &state.NodeServices{Nodes: []string{"n1"}, Stop: state.StopOffline}})
	w.settle()
	w.do(state.Command{SuspendGroup: &state.SuspendGroup{Group: "b3"}})
	w.do(state.Command{NodeServices: &state.NodeServices{Start: state.StartAuto}})
	w.want()
}

func TestRefusedMoveOfParentNamesCommandsThatWork(t *testing.T) {
	w := newPlanWorld(t, diamonds(3, "n1", "n2"))
	w.settle()
	move := state.Command{OnlineGroup: &state.OnlineGroup{Group: "a0", Node: "n2"}}
	_, advice, _ := strings.Cut(Admit(w.s, &move, start).Refused, "clmgr offline resource_group ")
	list, _, _ := strings.Cut(advice, ";")
	names := strings.Split(list, ",")
	ask := func(c state.Command, among ...string) {
		t.Helper()
		if a := Admit(w.s, &c, start, among...); a.Refused != "" {
			t.Fatal(a.Refused)
		}
		w.do(c)
	}
	for _, name := range SortByDependencies(w.s.Definition, names, true) {
		ask(state.Command{OfflineGroup: &state.OfflineGroup{Group: name}}, names...)
	}
	w.settle()
	ask(move)
	w.settle()
	for _, name := range SortByDependencies(w.s.Definition, names, false) {
		ask(state.Command{OnlineGroup: &state.OnlineGroup{Group: name}}, names...)
	}
	if !slices.ContainsFunc(w.settle(), func(d Decision) bool { return d.Group == "b2" }) || w.s.Instance("a0", "n2").State != state.Online {
		t.Error("the advice does not lead to the move")
	}
}
