package scheduler

import (
	"fmt"
	"slices"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func member(name string, fallback cluster.Fallback, nodes ...string) cluster.ResourceGroup {
	return cluster.ResourceGroup{Name: name, Nodes: nodes, Startup: cluster.OnlineOnFirstAvailable, Fallover: cluster.FalloverToNextPriority, Fallback: fallback}
}

// Members of a same-node set that are not running wait while the set moves, rather than starting on the node that it
// leaves.
func TestWaitingMembersDoNotStartOnNodeSetIsLeaving(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{
		member("a", cluster.FallbackToHigherPriority, "n1", "n2"), member("b", cluster.FallbackToHigherPriority, "n1", "n2")},
		Dependencies: []cluster.Dependency{{SameNode: []string{"a", "b"}}}})
	w.online("a", "n2")
	w.want("release a n2")
	w.online("b", "n2")
	w.want("release a n2", "release b n2")
}

// A member that must stay offline does not lead its same-node set, so the running members' policies apply.
func TestOfflineMemberDoesNotLeadTheSet(t *testing.T) {
	a := member("a", cluster.NeverFallback, "n1", "n2")
	a.Priority = 5
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{a, member("b", cluster.FallbackToHigherPriority, "n1", "n2")},
		Dependencies: []cluster.Dependency{{SameNode: []string{"a", "b"}}}})
	w.do(state.Command{OfflineGroup: &state.OfflineGroup{Group: "a"}})
	w.online("b", "n2")
	w.want("release b n2")
	w.do(state.Command{OnlineGroup: &state.OnlineGroup{Group: "a"}}) // and now it does
	w.want("acquire a n2")
}

// A member that follows its set displaces a lower group there, like any other start.
func TestFollowerDisplacesALowerGroup(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "a"}, {Name: "b"}, {Name: "l"}},
		Dependencies: []cluster.Dependency{{SameNode: []string{"a", "b"}}, {DifferentNodes: &cluster.DifferentNodes{High: []string{"b"}, Low: []string{"l"}}}}})
	w.online("a", "n1")
	w.online("l", "n1")
	w.want("release l n1")
	w.releasing("l", "n1")
	w.report("l", "n1", state.OutcomeReleased)
	w.want("acquire b n1", "acquire l n2")
}

// The rest of a set follows a member that was released to move, but not to a node where one of them has failed.
func TestSetAvoidsNodeWhereMemberFailed(t *testing.T) {
	for what, spoil := range map[string]func(*planWorld){
		"nothing": func(*planWorld) {},
		"b has failed there": func(w *planWorld) {
			w.s.Groups["b"].Marks = map[string]*state.Mark{"n2": {Kind: state.MarkApplication, At: start}}
		},
		"its services were stopped": func(w *planWorld) {
			w.do(state.Command{NodeServices: &state.NodeServices{Nodes: []string{"n2"}, Stop: state.StopOffline}})
		},
	} {
		w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "a"}, {Name: "b"}},
			Dependencies: []cluster.Dependency{{SameNode: []string{"a", "b"}}}})
		w.online("a", "n1")
		w.online("b", "n1")
		i := w.s.Instance("a", "n1")
		w.do(state.Command{Release: &state.Release{Node: "n1", Incarnation: i.Incarnation, Group: "a", Generation: i.Generation, Cause: state.CauseMove, To: "n2", Reason: "test"}})
		spoil(w)
		follows := false
		for _, d := range Plan(w.s, start).Decisions {
			follows = follows || d.Op == OpRelease && d.Group == "b" && d.To == "n2"
		}
		if follows != (what == "nothing") {
			t.Errorf("%s: follows %v", what, follows)
		}
	}
}

// A set member that no node can take ends its recovery chain, unless another member is moving or about to start.
func TestGiveUpInSameNodeSet(t *testing.T) {
	def := func() *cluster.Definition {
		return &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "a", Nodes: []string{"n1"}}, {Name: "b", Nodes: []string{"n1"}}},
			Dependencies: []cluster.Dependency{{SameNode: []string{"a", "b"}}}}
	}
	w := newPlanWorld(t, def())
	w.acquiring("a", "n1")
	w.acquiring("b", "n1")
	w.report("b", "n1", state.OutcomeAcquireFailed)
	w.want() // a is on its way
	w.report("a", "n1", state.OutcomeOnline)
	w.want("give-up b n1")
	w.releasing("a", "n1")
	w.want()
	w = newPlanWorld(t, def())
	w.acquiring("a", "n1")
	w.acquiring("b", "n1")
	w.report("b", "n1", state.OutcomeAcquireFailed)
	w.report("a", "n1", state.OutcomeAcquireFailed)
	w.want("give-up a n1", "give-up b n1")
}

// When no node can take all of a set, its most important member starts at once, before the others give up.
func TestSetLeadStartsBeforeOthersGiveUp(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "a", Nodes: []string{"n1"}}, {Name: "b", Nodes: []string{"n1"}}},
		Dependencies: []cluster.Dependency{{SameNode: []string{"a", "b"}}}})
	w.acquiring("a", "n1")
	w.acquiring("b", "n1")
	w.report("b", "n1", state.OutcomeAcquireFailed)
	w.releasing("a", "n1")
	w.report("a", "n1", state.OutcomeReleased)
	w.want("acquire a n1")
}

// A request for one member of a same-node set needs room only for the members that start with it, each counted once.
func TestAdmitCountsTheWaitingMembersOnce(t *testing.T) {
	fresh := func(b int) *planWorld {
		return newPlanWorld(t, &cluster.Definition{Nodes: []cluster.Node{{Name: "n1", Capacity: 10}, {Name: "n2"}}, ResourceGroups: []cluster.ResourceGroup{
			{Name: "a", Nodes: []string{"n1", "n2"}, Weight: 6}, {Name: "b", Nodes: []string{"n1", "n2"}, Weight: b}},
			Dependencies: []cluster.Dependency{{SameNode: []string{"a", "b"}}}})
	}
	for _, c := range []struct {
		what     string
		b        int
		prepare  func(*planWorld)
		admitted bool
	}{
		{"both wait and fit", 4, func(*planWorld) {}, true},
		{"both wait and do not fit", 6, func(*planWorld) {}, false},
		{"the other is to stay offline", 6, func(w *planWorld) { w.do(state.Command{OfflineGroup: &state.OfflineGroup{Group: "b"}}) }, true},
		{"the other is suspended", 6, func(w *planWorld) { w.do(state.Command{SuspendGroup: &state.SuspendGroup{Group: "b"}}) }, true},
		{"the other runs elsewhere and fits", 4, func(w *planWorld) { w.online("b", "n2") }, true},
		{"the other runs elsewhere and does not fit", 6, func(w *planWorld) { w.online("b", "n2") }, false},
		{"the other runs there", 4, func(w *planWorld) { w.online("b", "n1") }, true},
		{"both run there", 4, func(w *planWorld) { w.online("a", "n1"); w.online("b", "n1") }, true},
		{"it runs elsewhere, the other waits for a call", 6, func(w *planWorld) {
			w.online("a", "n2")
			w.do(state.Command{OfflineGroup: &state.OfflineGroup{Group: "b"}})
		}, true},
	} {
		w := fresh(c.b)
		c.prepare(w)
		a := Admit(w.s, &state.Command{MoveGroup: &state.MoveGroup{Group: "a", Node: "n1"}}, start)
		if (a.Refused == "") != c.admitted {
			t.Errorf("%s: %+v", c.what, a)
		}
	}
}

// The planner copes with a definition that validation would refuse, by leaving ineligible groups out of a same-node
// set.
func TestSameNodeSetSkipsIneligibleGroups(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "a"}, concurrent("c"), {Name: "b"}, {Name: "d"}}})
	def := *w.s.Definition
	def.Dependencies = []cluster.Dependency{{SameNode: []string{"a", "c", "zz"}}, {SameNode: []string{"a", "b"}}, {SameNode: []string{"c", "zz"}}}
	w.s.Definition = &def
	m := newModel(w.s, start)
	var units []string
	for _, u := range m.units {
		units = append(units, fmt.Sprint(u.groups, u.lead))
	}
	if want := []string{"[0] 0", "[2] 2", "[3] 3"}; !slices.Equal(units, want) {
		t.Fatalf("units %q, want %q", units, want)
	}
	if m.groups[1].unit >= 0 {
		t.Fatal("a concurrent group is placed by no unit")
	}
	w.want("acquire a n1", "acquire b n1", "acquire d n1", "acquire c n1", "acquire c n2", "acquire c n3")
}

// A set in a recovery chain is placed as a whole on a node that can take all members, even the first node of the
// definition.
func TestRecoveringSetIsPlacedAsWhole(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "a"}, {Name: "b"}},
		Dependencies: []cluster.Dependency{{SameNode: []string{"a", "b"}}}})
	w.acquiring("a", "n2")
	w.report("a", "n2", state.OutcomeAcquireFailed)
	w.want("acquire a n1", "acquire b n1")
}

// If one member of a set is recovering, all are placed as in a recovery, whatever the leader's startup policy, because
// they must stay together.
func TestStartingMemberFollowsRecoveringSet(t *testing.T) {
	for _, phase := range []state.Phase{state.PhaseRecover, state.PhaseActive} {
		a := member("a", cluster.NeverFallback, "n1", "n2")
		a.Startup = cluster.OnlineOnHomeNode
		w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{a, member("b", cluster.NeverFallback, "n1", "n2")},
			Dependencies: []cluster.Dependency{{SameNode: []string{"a", "b"}}}})
		w.do(state.Command{Proof: &state.Proof{Node: "n1", Incarnation: 1, Kind: state.ProofOperator}})
		w.want() // its home node is down
		w.s.Groups["b"].Phase = phase
		w.want("acquire a n2", "acquire b n2")
	}
}

// A new set was gathered at its first member, and then moved to the operator's placement of the other. Both stopped,
// although the plan had announced one stop.
func TestNewSetGathersWhereTheOperatorHasPlacedAMember(t *testing.T) {
	for _, c := range []struct{ placed, node, moves string }{{"a", "n1", "b"}, {"b", "n2", "a"}} {
		w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{
			member("a", cluster.NeverFallback, "n1", "n2"), member("b", cluster.NeverFallback, "n1", "n2")}})
		w.online("a", "n1")
		w.online("b", "n2")
		w.do(state.Command{MoveGroup: &state.MoveGroup{Group: c.placed, Node: c.node}})
		w.want()
		w.s.Definition.Dependencies = []cluster.Dependency{{SameNode: []string{"a", "b"}}}
		steps := w.settle()
		if len(steps) != 2 || steps[0].Group != c.moves || steps[1].Group != c.moves || steps[1].Node != c.node {
			t.Errorf("with %s placed on %s: %+v", c.placed, c.node, steps)
		}
	}
}
