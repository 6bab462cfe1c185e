package scheduler

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// planWorld is a log for testing the planner alone, in states that the scenarios cannot reach because their nodes obey
// at once.
type planWorld struct {
	t     *testing.T
	s     *state.State
	index uint64
}

// newPlanWorld has three nodes with their services on.
func newPlanWorld(t *testing.T, d *cluster.Definition) *planWorld {
	t.Helper()
	w := &planWorld{t: t, s: state.New()}
	d.Name = "demo"
	if d.Nodes == nil {
		d.Nodes = []cluster.Node{{Name: "n1"}, {Name: "n2"}, {Name: "n3"}}
	}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		if g.Nodes == nil {
			g.Nodes = []string{"n1", "n2", "n3"}
		}
		if g.Startup == "" {
			g.Startup, g.Fallover, g.Fallback = cluster.OnlineOnFirstAvailable, cluster.FalloverToNextPriority, cluster.NeverFallback
		}
	}
	w.do(state.Command{Create: &state.Create{ClusterID: "id", Definition: d}})
	for _, n := range d.Nodes {
		w.do(state.Command{NodeBoot: &state.NodeBoot{Node: n.Name, BootID: n.Name + "-boot", AllStopped: true}})
	}
	w.do(state.Command{NodeServices: &state.NodeServices{Start: state.StartAuto}})
	return w
}

// twoGroups has two nodes. Group a prefers n1 and has an application, and group b prefers n2.
func twoGroups(t *testing.T) *planWorld {
	t.Helper()
	return newPlanWorld(t, &cluster.Definition{Nodes: []cluster.Node{{Name: "n1"}, {Name: "n2"}}, ResourceGroups: []cluster.ResourceGroup{
		{Name: "a", Nodes: []string{"n1", "n2"}, Applications: []string{"app"}}, {Name: "b", Nodes: []string{"n2", "n1"}}}})
}

func concurrent(name string) cluster.ResourceGroup {
	return cluster.ResourceGroup{Name: name, Startup: cluster.OnlineOnAllAvailable, Fallover: cluster.FalloverBringOffline, Fallback: cluster.NeverFallback}
}

func (w *planWorld) do(c state.Command) {
	w.t.Helper()
	w.index++
	c.At = start
	var r state.Result
	if w.s, r = state.Apply(w.s, state.Entry{Index: w.index, Term: 1, Command: &c}); r.Refused != "" {
		w.t.Fatalf("%s was refused: %s", c.Kind(), r.Refused)
	}
}

// acquiring lets the node begin to acquire the group.
func (w *planWorld) acquiring(group, node string) {
	w.t.Helper()
	w.do(state.Command{Acquire: &state.Acquire{Group: group, Node: node, Incarnation: w.s.Nodes[node].Incarnation, Based: w.s.Based(group, node), Reason: "test"}})
}

func (w *planWorld) report(group, node string, o state.Outcome) {
	w.t.Helper()
	i := w.s.Instance(group, node)
	w.do(state.Command{Report: &state.Report{Node: node, Incarnation: i.Incarnation, Group: group, Generation: i.Generation, Outcome: o}})
}

func (w *planWorld) online(group, node string) {
	w.t.Helper()
	w.acquiring(group, node)
	w.report(group, node, state.OutcomeOnline)
}

func (w *planWorld) releasing(group, node string) {
	w.t.Helper()
	i := w.s.Instance(group, node)
	w.do(state.Command{Release: &state.Release{Node: node, Incarnation: i.Incarnation, Group: group, Generation: i.Generation, Cause: state.CauseMove, Reason: "test"}})
}

// want checks what the plan decides, as "op group node", in its order.
func (w *planWorld) want(want ...string) {
	w.t.Helper()
	var got []string
	for _, d := range Plan(w.s, start).Decisions {
		s := string(d.Op)
		if d.Group != "" {
			s += " " + d.Group
		}
		got = append(got, s+" "+d.Node)
	}
	if !slices.Equal(got, want) {
		w.t.Fatalf("the plan is %q, want %q", got, want)
	}
}

// An instance that is being released is not released again, even in a concurrent group.
func TestOneReleaseForEachInstance(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{concurrent("c"), {Name: "a"}}})
	for _, n := range []string{"n1", "n2", "n3"} {
		w.online("c", n)
	}
	w.online("a", "n1")
	w.want()
	w.do(state.Command{OfflineGroup: &state.OfflineGroup{Group: "c"}})
	w.do(state.Command{OfflineGroup: &state.OfflineGroup{Group: "a"}})
	w.want("release c n1", "release c n2", "release c n3", "release a n1")
	w.releasing("c", "n1")
	w.releasing("a", "n1")
	w.want("release c n2", "release c n3")
	w.report("c", "n1", state.OutcomeReleased)
	w.want("release c n2", "release c n3")
	w.releasing("c", "n2")
	w.report("c", "n2", state.OutcomeReleaseFailed)
	w.want("release c n3")
	w.do(state.Command{UnmanageGroup: &state.UnmanageGroup{Group: "c"}})
	w.want()
}

// A node gives up its lease only when it has no controllable instance left, of any kind of group, that is running,
// starting or being released.
func TestResetWaitsForControllableInstances(t *testing.T) {
	reset := concurrent("c")
	reset.OnReleaseFailure = cluster.OnReleaseFailureReset
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{reset, {Name: "a", Nodes: []string{"n1"}}, concurrent("d")}})
	for _, n := range []string{"n1", "n2", "n3"} {
		w.online("c", n)
		w.online("d", n)
	}
	w.online("a", "n1")
	w.want()
	w.releasing("c", "n1")
	w.report("c", "n1", state.OutcomeReleaseFailed)
	w.want("release a n1", "release d n1")
	w.releasing("d", "n1")
	w.want("release a n1")
	w.releasing("a", "n1")
	w.want()
	w.report("a", "n1", state.OutcomeReleased)
	w.want() // d is still being released
	w.report("d", "n1", state.OutcomeReleased)
	w.want("reset n1")
	p := Plan(w.s, start)
	if d := p.Decisions[0]; d.Incarnation != w.s.Nodes["n1"].Incarnation || d.Reason != "group c could not be released there, and its ON_RELEASE_FAILURE is reset" {
		t.Fatalf("%+v", d)
	}
	w.do(p.Decisions[0].Command())
	w.want() // it is decided only once
}

// A node that is acquiring a group is not empty, and a group that failed elsewhere does not affect it.
func TestResetWaitsForAnAcquisition(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "a", Nodes: []string{"n1"}}, concurrent("d"),
		{Name: "r", Nodes: []string{"n1"}, Startup: cluster.OnlineOnFirstAvailable, Fallover: cluster.FalloverToNextPriority, Fallback: cluster.NeverFallback,
			OnReleaseFailure: cluster.OnReleaseFailureReset}}})
	w.online("d", "n2")
	w.online("d", "n3")
	w.acquiring("d", "n1")
	w.acquiring("a", "n1")
	w.online("r", "n1")
	w.releasing("r", "n1")
	w.report("r", "n1", state.OutcomeReleaseFailed)
	w.want("release a n1", "release d n1")
	w.releasing("a", "n1")
	w.report("a", "n1", state.OutcomeReleased)
	w.want("release d n1")
	w.do(state.Command{SuspendGroup: &state.SuspendGroup{Group: "d"}})
	w.want("reset n1") // a group that the cluster must not touch does not delay the reset
}

// A node where no group is displaced is preferred to one where a lower-tier group would be, regardless of definition
// order.
func TestFreeNodeIsPreferredToDisplacement(t *testing.T) {
	for _, names := range [][]string{{"low", "high"}, {"high", "low"}, {"x", "low", "high"}} {
		d := &cluster.Definition{Dependencies: []cluster.Dependency{{DifferentNodes: &cluster.DifferentNodes{High: []string{"high"}, Low: []string{"low"}}}}}
		for _, n := range names {
			d.ResourceGroups = append(d.ResourceGroups, cluster.ResourceGroup{Name: n})
		}
		w := newPlanWorld(t, d)
		if names[0] == "x" {
			w.online("x", "n1")
		}
		w.online("low", "n1")
		w.want("acquire high n2")
	}
}

// After a forced configuration, the nodes report one by one which groups they do not hold.
func TestNoStartBesideGroupWithSeveralPossibleHolders(t *testing.T) {
	for _, nodes := range [][2]string{{"n1", "n2"}, {"n2", "n1"}} {
		w := newPlanWorld(t, &cluster.Definition{Nodes: []cluster.Node{{Name: "n1"}, {Name: "n2"}},
			ResourceGroups: []cluster.ResourceGroup{{Name: "a", Nodes: []string{"n1", "n2"}}, {Name: "b", Nodes: nodes[:1]}},
			Dependencies:   []cluster.Dependency{{DifferentNodes: &cluster.DifferentNodes{Intermediate: []string{"a", "b"}}}}})
		w.online("a", nodes[0])
		w.do(state.Command{NewEpoch: &state.NewEpoch{Epoch: w.s.Epoch + 1}})
		w.report("b", nodes[0], state.OutcomeReleased)
		w.want()
	}
}

// If every node would displace a group, the node with the lowest tier is chosen.
func TestLowestTierIsDisplaced(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{Nodes: []cluster.Node{{Name: "n1"}, {Name: "n2"}},
		ResourceGroups: []cluster.ResourceGroup{{Name: "mid", Nodes: []string{"n1", "n2"}}, {Name: "low", Nodes: []string{"n1", "n2"}}, {Name: "high", Nodes: []string{"n1", "n2"}}},
		Dependencies:   []cluster.Dependency{{DifferentNodes: &cluster.DifferentNodes{High: []string{"high"}, Intermediate: []string{"mid"}, Low: []string{"low"}}}}})
	w.online("mid", "n1")
	w.online("low", "n2")
	w.want("release low n2")
}

// A group whose release has failed is not displaced, so no higher group is placed where it would wait for it.
func TestGroupWithFailedReleaseIsNotDisplaced(t *testing.T) {
	def := func() *cluster.Definition {
		return &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "high", Nodes: []string{"n1"}}, {Name: "low"}},
			Dependencies: []cluster.Dependency{{DifferentNodes: &cluster.DifferentNodes{High: []string{"high"}, Low: []string{"low"}}}}}
	}
	stand := map[string]func(*planWorld){
		"stuck": func(w *planWorld) {
			w.online("low", "n1")
			w.releasing("low", "n1")
			w.report("low", "n1", state.OutcomeReleaseFailed)
		},
		"unmanaged": func(w *planWorld) {
			w.online("low", "n1")
			w.do(state.Command{UnmanageGroup: &state.UnmanageGroup{Group: "low"}})
		},
		"suspended": func(w *planWorld) {
			w.online("low", "n1")
			w.do(state.Command{SuspendGroup: &state.SuspendGroup{Group: "low"}})
		},
	}
	for name, f := range stand {
		t.Run(name, func(t *testing.T) {
			w := newPlanWorld(t, def())
			f(w)
			w.want()
			m := newModel(w.s, start)
			m.decide()
			if g := &m.groups[m.grpIdx["high"]]; g.target >= 0 || g.wait == "" {
				t.Fatalf("high is placed on %d: %s", g.target, g.wait)
			}
			if a := Admit(w.s, &state.Command{OnlineGroup: &state.OnlineGroup{Group: "high"}}, start); a.Refused == "" {
				t.Fatal("online of the higher was admitted")
			}
		})
	}
	w := newPlanWorld(t, def())
	w.online("low", "n1")
	w.want("release low n1")
	w.releasing("low", "n1") // it is leaving, so the higher group is planned there and waits
	w.want()
	w.report("low", "n1", state.OutcomeReleased)
	w.want("acquire high n1", "acquire low n2")
}

// A group that is only planned gives way like a running one, and does not start until it has another node.
func TestPlannedGroupGivesWay(t *testing.T) {
	for _, lows := range [][]string{{"n1"}, {"n1", "n3"}} {
		w := newPlanWorld(t, &cluster.Definition{
			ResourceGroups: []cluster.ResourceGroup{{Name: "m", Nodes: []string{"n2"}, Priority: 3}, {Name: "h", Nodes: []string{"n1"}, Priority: 2}, {Name: "l", Nodes: lows, Priority: 1}},
			Dependencies: []cluster.Dependency{{DifferentNodes: &cluster.DifferentNodes{High: []string{"h"}, Low: []string{"l"}}},
				{DifferentNodes: &cluster.DifferentNodes{High: []string{"l"}, Low: []string{"m"}}}}})
		m := newModel(w.s, start)
		var order []string
		for _, u := range m.order {
			order = append(order, m.groups[m.units[u].lead].def.Name)
		}
		if fmt.Sprint(order) != "[l h m]" {
			t.Fatalf("placed in the order %q", order)
		}
		if len(lows) == 1 {
			w.want("acquire h n1", "acquire m n2")
			if due := OfflineDueTo(w.s, start)["l"]; due != state.DueToLackOfNode {
				t.Fatalf("l is offline due to %q", due)
			}
		} else {
			w.want("acquire l n3", "acquire h n1", "acquire m n2")
		}
	}
}

// Answering a request leaves the plan unchanged: groups taken off a node for the check are put back.
func TestAdmitPlaceLeavesNoTrace(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{Nodes: []cluster.Node{{Name: "n1", Capacity: 10}, {Name: "n2", Capacity: 10}, {Name: "n3", Capacity: 10}},
		ResourceGroups: []cluster.ResourceGroup{{Name: "a", Weight: 3}, {Name: "b", Weight: 2}, {Name: "c", Weight: 1},
			{Name: "d", Startup: cluster.OnlineUsingDistribution, Fallover: cluster.FalloverToNextPriority, Fallback: cluster.NeverFallback, Weight: 1}},
		Dependencies: []cluster.Dependency{{SameNode: []string{"a", "b"}}, {DifferentNodes: &cluster.DifferentNodes{High: []string{"a"}, Low: []string{"c"}}}}})
	w.online("a", "n1")
	w.online("b", "n1")
	w.online("c", "n2")
	w.online("d", "n3")
	m := newModel(w.s, start)
	m.mustLeave()
	m.occupy()
	trace := func() string {
		out := ""
		for i := range m.nodes {
			out += fmt.Sprintln(m.nodes[i].load, m.nodes[i].spread, m.nodes[i].inSet)
		}
		for i := range m.groups {
			out += fmt.Sprintln(m.groups[i].target, m.groups[i].leave, m.groups[i].st.Tried)
		}
		return out
	}
	before := trace()
	for i := range m.groups {
		for k := range m.nodes {
			m.refusePlace(&m.groups[i], k)
			if now := trace(); now != before {
				t.Fatalf("%s on %s: before\n%snow\n%s", m.groups[i].def.Name, m.nodes[k].name, before, now)
			}
		}
	}
}

// startedNow considers only the decisions of the current plan.
func TestStartedNow(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "a"}, {Name: "b"}}})
	m := newModel(w.s, start)
	a := &m.groups[0]
	a.target = 1
	if m.startedNow(a, 1) {
		t.Fatal("nothing is decided yet")
	}
	m.res.Decisions = []Decision{{Op: OpRelease, Group: "a"}, {Op: OpAcquire, Group: "b"}}
	if m.startedNow(a, 1) {
		t.Fatal("that was about another")
	}
	m.res.Decisions = append(m.res.Decisions, Decision{Op: OpAcquire, Group: "a"})
	if !m.startedNow(a, 1) || m.startedNow(a, 0) {
		t.Fatal("it starts on the second node")
	}
	if a.status = online; m.startedNow(a, 1) {
		t.Fatal("it runs")
	}
}

// A capacity or weight of one counts as a limit, and zero means no limit.
func TestSmallestCapacity(t *testing.T) {
	for _, c := range []struct{ capacity, held, weight int }{{1, 1, 1}, {2, 1, 2}, {1, 0, 2}} {
		d := &cluster.Definition{Nodes: []cluster.Node{{Name: "n1", Capacity: c.capacity}, {Name: "n2"}}, ResourceGroups: []cluster.ResourceGroup{
			{Name: "a", Nodes: []string{"n1"}, Weight: c.held}, {Name: "b", Nodes: []string{"n1", "n2"}, Weight: c.weight},
			{Name: "none", Nodes: []string{"n1", "n2"}}}}
		w := newPlanWorld(t, d)
		w.online("a", "n1")
		w.want("acquire b n2", "acquire none n1")
	}
	many := concurrent("c")
	many.Weight, many.Nodes = 1, []string{"n1", "n2"}
	w := newPlanWorld(t, &cluster.Definition{Nodes: []cluster.Node{{Name: "n1", Capacity: 1}, {Name: "n2"}}, ResourceGroups: []cluster.ResourceGroup{
		{Name: "a", Nodes: []string{"n1"}, Weight: 1}, many}})
	w.online("a", "n1")
	w.want("acquire c n2")
}

// OFFLINE has a reason only for a group that the cluster wants to run and that runs nowhere.
func TestOfflineDueTo(t *testing.T) {
	d := &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "p", Nodes: []string{"n1"}}, {Name: "ch"}, {Name: "after"}, {Name: "run"}, {Name: "home", Nodes: []string{"n1"}},
		concurrent("con")}, Dependencies: []cluster.Dependency{{Parent: "p", Child: "ch"}, {Start: "after", After: "p"}}}
	w := newPlanWorld(t, d)
	w.online("run", "n2")
	check := func(want map[string]state.DueTo) {
		t.Helper()
		if got := OfflineDueTo(w.s, start); fmt.Sprint(got) != fmt.Sprint(Dues(want)) {
			t.Fatalf("offline due to %v, want %v", got, want)
		}
	}
	check(map[string]state.DueTo{"p": "", "ch": "", "after": "", "home": ""}) // they are about to start
	w.do(state.Command{OfflineGroup: &state.OfflineGroup{Group: "p"}})
	w.do(state.Command{SuspendGroup: &state.SuspendGroup{Group: "home"}})
	check(map[string]state.DueTo{"p": "", "ch": state.DueToParentOffline, "after": state.DueToTargetOffline, "home": ""})
	w.do(state.Command{ResumeGroup: &state.ResumeGroup{Group: "home"}})
	w.do(state.Command{Proof: &state.Proof{Node: "n1", Incarnation: 1, Kind: state.ProofOperator}})
	check(map[string]state.DueTo{"p": "", "ch": state.DueToParentOffline, "after": state.DueToTargetOffline, "home": state.DueToLackOfNode})
	due := OfflineDueTo(w.s, start)
	if due.Of(w.s, "home", "n1") != state.DueToLackOfNode || due.Of(w.s, "run", "n1") != "" || due.Of(w.s, "nothing", "n1") != "" {
		t.Fatalf("%v", due)
	}
	w.s.Groups["home"].Instances = map[string]*state.Instance{"n1": {State: state.Offline, DueTo: state.DueToFallover}}
	due = OfflineDueTo(w.s, start)
	if due["home"] != "" || due.Of(w.s, "home", "n1") != state.DueToFallover {
		t.Fatalf("%v", due) // it was displaced, as its release said
	}
	w.s.Groups["home"].Instances["n1"].DueTo = state.DueToNodeForcedDown
	if due = OfflineDueTo(w.s, start); due["home"] != state.DueToLackOfNode {
		t.Fatalf("%v", due)
	}
}

// Requests for a concurrent group are refused where they would be without effect, node by node.
func TestAdmitOfConcurrentGroups(t *testing.T) {
	request := func(w *planWorld, node string) Admission {
		return Admit(w.s, &state.Command{OnlineGroup: &state.OnlineGroup{Group: "c", Node: node}}, start)
	}
	fresh := func() *planWorld {
		return newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{concurrent("c"), {Name: "a"}}})
	}
	check := func(t *testing.T, a Admission, refused string, already bool) {
		t.Helper()
		if a.Refused != refused || a.Already != already {
			t.Fatalf("%+v, want %q, already %v", a, refused, already)
		}
	}
	t.Run("started manually", func(t *testing.T) {
		w := fresh()
		w.do(state.Command{NodeServices: &state.NodeServices{Stop: state.StopOffline}})
		w.do(state.Command{NodeServices: &state.NodeServices{Start: state.StartManual}})
		manual := func(n string) string {
			return "cluster services of " + n + " were started manually, so nothing starts there by itself"
		}
		check(t, request(w, ""), "group c cannot be brought online: "+manual("n1")+"; "+manual("n2")+"; "+manual("n3"), false)
		check(t, request(w, "n2"), "", false) // there the operator's request decides
	})
	t.Run("services stopped", func(t *testing.T) {
		w := fresh()
		w.do(state.Command{NodeServices: &state.NodeServices{Stop: state.StopOffline}})
		off := func(n string) string { return "cluster services of " + n + " are off" }
		check(t, request(w, ""), "group c cannot be brought online: "+off("n1")+"; "+off("n2")+"; "+off("n3"), false)
		check(t, request(w, "n2"), "group c cannot run on node n2: "+off("n2"), false)
	})
	t.Run("some run", func(t *testing.T) {
		w := fresh()
		w.online("c", "n1")
		check(t, request(w, ""), "", false)
		check(t, request(w, "n1"), "", true)
		check(t, request(w, "n2"), "", false)
		w.online("c", "n2")
		w.acquiring("c", "n3")
		check(t, request(w, ""), "", true)
		w.report("c", "n3", state.OutcomeOnline)
		check(t, request(w, ""), "", true)
		w.releasing("c", "n2")
		check(t, request(w, ""), "", true)
		w.report("c", "n2", state.OutcomeReleaseFailed)
		check(t, request(w, ""), "", false) // its release is tried again
		check(t, request(w, "n2"), "", false)
		check(t, Admit(w.s, &state.Command{MoveGroup: &state.MoveGroup{Group: "c", Node: "n2"}}, start), "group c cannot be moved, because it runs on all available nodes (OAAN)", false)
	})
}

// No orders go to a silent node or an earlier boot, whatever the operator wants.
func TestNoReleaseOnSilentNodeOrEarlierBoot(t *testing.T) {
	for what, spoil := range map[string]func(*planWorld){
		"silent":          func(w *planWorld) { w.s.Nodes["n1"].Lost = &state.Loss{Sentence: "test"} },
		"an earlier boot": func(w *planWorld) { w.s.Nodes["n1"].Incarnation++ },
	} {
		w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{concurrent("c"), {Name: "a"}}})
		w.online("c", "n1")
		w.online("c", "n2")
		w.online("a", "n1")
		w.do(state.Command{OfflineGroup: &state.OfflineGroup{Group: "c"}})
		w.do(state.Command{OfflineGroup: &state.OfflineGroup{Group: "a"}})
		spoil(w)
		t.Log(what)
		w.want("release c n2")
	}
}

// The recovery chain of a group that must not start is not given up. It resumes when the group may start again.
func TestBlockedGroupKeepsItsRecoveryChain(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "p", Nodes: []string{"n1"}}, {Name: "ch", Nodes: []string{"n2"}}},
		Dependencies: []cluster.Dependency{{Parent: "p", Child: "ch"}}})
	w.online("p", "n1")
	w.acquiring("ch", "n2")
	w.report("ch", "n2", state.OutcomeAcquireFailed)
	w.want("give-up ch n2")
	w.do(state.Command{SuspendGroup: &state.SuspendGroup{Group: "ch"}})
	w.want()
	w.do(state.Command{ResumeGroup: &state.ResumeGroup{Group: "ch"}})
	w.want("give-up ch n2")
	w.do(state.Command{OfflineGroup: &state.OfflineGroup{Group: "p"}})
	w.want("release p n1")
	w.releasing("p", "n1")
	w.want() // it waits for its parent
}

// Explain says what would move a group only if the group runs and the cluster may move it.
func TestExplainPredictsMovesOnlyForRunningGroups(t *testing.T) {
	says := func(w *planWorld, group string) bool {
		e := Explain(w.s, group, start)
		return slices.ContainsFunc(e.Sentences, func(s string) bool { return strings.Contains(s, "if n1 fails, it ") })
	}
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{concurrent("c"), {Name: "a"}}})
	w.online("c", "n1")
	if says(w, "c") || says(w, "a") {
		t.Fatal("it is said of a concurrent group, or of one that is offline")
	}
	w.acquiring("a", "n1")
	if says(w, "a") {
		t.Fatal("it does not run yet")
	}
	w.report("a", "n1", state.OutcomeOnline)
	if !says(w, "a") {
		t.Fatal("it runs")
	}
	w.do(state.Command{SuspendGroup: &state.SuspendGroup{Group: "a"}})
	if says(w, "a") {
		t.Fatal("a suspended group stays")
	}
}

// The instances of a concurrent child stop before its parent does, on all controllable nodes.
func TestConcurrentChildStopsWithItsParent(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "p"}, concurrent("c")},
		Dependencies: []cluster.Dependency{{Parent: "p", Child: "c"}}})
	w.online("p", "n1")
	w.online("c", "n1")
	w.acquiring("c", "n2")
	w.do(state.Command{OfflineGroup: &state.OfflineGroup{Group: "p"}})
	w.want("release c n1", "release c n2")
	w.releasing("c", "n1")
	w.report("c", "n1", state.OutcomeReleased)
	w.want("release c n2")
	w.releasing("c", "n2")
	w.want()
	w.report("c", "n2", state.OutcomeReleased)
	w.want("release p n1")
}

// A start lists the facts that it is based on: what freed the group, and what must be online first.
func TestStartListsItsPrerequisites(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "p"}, {Name: "q"}, {Name: "ch"}},
		Dependencies: []cluster.Dependency{{Parent: "p", Child: "ch"}, {Start: "ch", After: "q"}}})
	requires := func() []string {
		t.Helper()
		p := Plan(w.s, start)
		if len(p.Decisions) != 1 || p.Decisions[0].Op != OpAcquire || p.Decisions[0].Group != "ch" {
			t.Fatalf("%+v", p.Decisions)
		}
		return p.Decisions[0].Requires
	}
	w.online("p", "n1")
	w.online("q", "n1")
	if got := requires(); !slices.Equal(got, []string{"p is online", "q is online"}) {
		t.Fatalf("%q", got)
	}
	w.online("ch", "n1")
	w.releasing("ch", "n1")
	w.report("ch", "n1", state.OutcomeReleased)
	freed := w.s.Groups["ch"].Freed
	if got := requires(); freed == "" || !slices.Equal(got, []string{freed, "p is online", "q is online"}) {
		t.Fatalf("%q, freed %q", got, freed)
	}
}

// standsOn follows parents and start-after targets transitively, and nothing else.
func TestStandsOn(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "top"}, {Name: "left"}, {Name: "right"}, {Name: "low"}, {Name: "other"}, {Name: "apart"}},
		Dependencies: []cluster.Dependency{{Parent: "top", Child: "left"}, {Parent: "top", Child: "right"}, {Start: "low", After: "left"}, {Start: "low", After: "right"},
			{Parent: "other", Child: "apart"}, {Stop: "other", After: "top"}}})
	m := newModel(w.s, start)
	needs := map[string][]string{"left": {"top"}, "right": {"top"}, "low": {"left", "right", "top"}, "apart": {"other"}}
	for i := range m.groups {
		for j := range m.groups {
			g, o := &m.groups[i], &m.groups[j]
			if got, want := m.standsOn(g, o), slices.Contains(needs[g.def.Name], o.def.Name); got != want {
				t.Errorf("%s stands on %s: %v", g.def.Name, o.def.Name, got)
			}
		}
	}
}

// Among nodes where a group of the same tier would be displaced the first of the list is taken.
func TestEqualTiersPickFirstNode(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "l1"}, {Name: "l2"}, {Name: "high", Nodes: []string{"n1", "n2"}}},
		Dependencies: []cluster.Dependency{{DifferentNodes: &cluster.DifferentNodes{High: []string{"high"}, Low: []string{"l1", "l2"}}}}})
	w.online("l1", "n1")
	w.online("l2", "n2")
	w.want("release l1 n1")
}

// All transitive dependants of a stopping group are found, regardless of definition order.
func TestTransitiveDependantsStop(t *testing.T) {
	for _, names := range [][]string{{"gc", "ch", "p"}, {"p", "ch", "gc"}, {"ch", "p", "gc"}} {
		d := &cluster.Definition{Dependencies: []cluster.Dependency{{Parent: "p", Child: "ch"}, {Parent: "ch", Child: "gc"}}}
		for _, n := range names {
			d.ResourceGroups = append(d.ResourceGroups, cluster.ResourceGroup{Name: n})
		}
		w := newPlanWorld(t, d)
		for _, n := range []string{"p", "ch", "gc"} {
			w.online(n, "n1")
		}
		w.do(state.Command{OfflineGroup: &state.OfflineGroup{Group: "p"}})
		w.want("release gc n1")
	}
}

// A node that is not in the state yet takes no groups, and is reported as never seen.
func TestUnknownNodeTakesNoGroups(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "a", Nodes: []string{"n3", "n1"}}}})
	delete(w.s.Nodes, "n3")
	w.want("acquire a n1")
	if v := Explain(w.s, "a", start).Nodes[0]; v.Can || v.Reason != "n3 has not joined yet" {
		t.Fatalf("%+v", v)
	}
}

// The plan has a note on what a start waits for.
func TestWaitingStartIsNoted(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "p"}, {Name: "ch"}}, Dependencies: []cluster.Dependency{{Parent: "p", Child: "ch"}}})
	if notes := Plan(w.s, start).Notes; !slices.Contains(notes, Note{Group: "ch", Sentence: "it starts after its parent p is online"}) {
		t.Fatalf("%+v", notes)
	}
}

// A single controllable group, in any state, keeps a node from giving up its lease.
func TestOneControllableGroupDelaysReset(t *testing.T) {
	for what, stand := range map[string]func(*planWorld){
		"acquiring": func(w *planWorld) { w.acquiring("a", "n1") },
		"online":    func(w *planWorld) { w.online("a", "n1") },
		"releasing": func(w *planWorld) { w.online("a", "n1"); w.releasing("a", "n1") },
	} {
		r := member("r", cluster.NeverFallback, "n1")
		r.OnReleaseFailure = cluster.OnReleaseFailureReset
		w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "a", Nodes: []string{"n1"}}, r}})
		w.online("r", "n1")
		stand(w)
		w.releasing("r", "n1")
		w.report("r", "n1", state.OutcomeReleaseFailed)
		t.Log(what)
		if what == "releasing" {
			w.want()
		} else {
			w.want("release a n1")
			w.releasing("a", "n1")
			w.want()
		}
		w.report("a", "n1", state.OutcomeReleased)
		w.want("reset n1")
	}
}

// The measure is shown as the node reported it, so an idle disk shows 0.
func TestMeasureIsShownAsReported(t *testing.T) {
	for value, want := range map[float64]string{0: "(disk: 0 % busy)", 7.5: "(disk: 7.5 % busy)"} {
		g := cluster.ResourceGroup{Name: "a", Startup: cluster.OnlineOnFirstAvailable, Fallover: cluster.FalloverUsingDNP, Fallback: cluster.NeverFallback,
			NodePriorityPolicy: cluster.PriorityDisk}
		w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{g}})
		w.online("a", "n1")
		w.s.Nodes["n2"].Measures.Disk = &value
		e := Explain(w.s, "a", start)
		if !slices.ContainsFunc(e.Sentences, func(s string) bool { return strings.Contains(s, want) }) {
			t.Errorf("%q does not say %s", e.Sentences, want)
		}
	}
}

// A group that is being released still counts towards the load, even on the smallest node.
func TestStartWaitsForCapacityToBeReleased(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{Nodes: []cluster.Node{{Name: "n1", Capacity: 1}, {Name: "n2"}},
		ResourceGroups: []cluster.ResourceGroup{{Name: "a", Nodes: []string{"n1", "n2"}, Weight: 1}, {Name: "b", Nodes: []string{"n1"}, Weight: 1}}})
	w.online("a", "n1")
	w.want()
	w.releasing("a", "n1")
	w.want()
	w.do(state.Command{OfflineGroup: &state.OfflineGroup{Group: "a"}})
	w.want()
	w.report("a", "n1", state.OutcomeReleased)
	w.want("acquire b n1")
}

// A dependency on a group that does not exist is ignored.
func TestDependencyOnMissingGroupIsIgnored(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "a"}, {Name: "b"}}})
	def := *w.s.Definition
	def.Dependencies = []cluster.Dependency{{Parent: "zz", Child: "b"}, {Start: "b", After: "zz"}, {Stop: "zz", After: "b"}, {Parent: "b", Child: "zz"}}
	w.s.Definition = &def
	w.want("acquire a n1", "acquire b n1")
	m := newModel(w.s, start)
	for i := range m.groups {
		g := &m.groups[i]
		if len(g.parents)+len(g.children)+len(g.targets)+len(g.sources)+len(g.stopTargets)+len(g.stopSources) > 0 {
			t.Errorf("%s depends on something", g.def.Name)
		}
	}
}

func TestStartReasonOmitsEarlierServicesStop(t *testing.T) {
	v := twoGroups(t).s
	v.Groups["a"] = &state.Group{Name: "a", Phase: state.PhaseRecover, Freed: problem.ServicesStop("n1") + ", and its groups move"}
	if d := Plan(v, start).Decisions[0]; d.Op != OpAcquire || d.Group != "a" || d.Reason != "n1 is the next available node" {
		t.Errorf("the decision: %+v", d)
	}
}

// The group that stops first was started again after the failure, and the failed release was then never tried again.
func TestFailedReleaseDoesNotWaitForAGroupThatStartedLater(t *testing.T) {
	for _, later := range []bool{false, true} {
		w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "shop"}, {Name: "web"}},
			Dependencies: []cluster.Dependency{{Stop: "shop", After: "web"}}})
		if !later {
			w.online("web", "n2")
		}
		w.online("shop", "n1")
		w.report("shop", "n1", state.OutcomeReleaseFailed)
		if later {
			w.online("web", "n2")
		}
		if waits := StopWaits(w.s, "shop"); waits == later {
			t.Errorf("web started later: %v; the release waits: %v", later, waits)
		}
	}
}
