package scheduler

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

var linkLossy, linkOnTrial = problem.LinkLossy.About("lan"), problem.LinkOnTrial.About("lan")

func linkBetter(node string) problem.Cause { return problem.LinkBetter.About(node) }

// onLink has a group a that runs on n1 and falls back there, and a group b that needs no network.
func onLink(t *testing.T, setting string) *planWorld {
	t.Helper()
	a := member("a", cluster.FallbackToHigherPriority, "n1", "n2", "n3")
	a.Network = "lan"
	w := newPlanWorld(t, &cluster.Definition{Networks: []cluster.Network{{Name: "lan"}}, Settings: cluster.Settings{BadLink: setting},
		ResourceGroups: []cluster.ResourceGroup{a, {Name: "b"}}})
	w.online("a", "n1")
	w.online("b", "n1")
	return w
}

func (w *planWorld) linkOf(node string, found ...problem.Cause) {
	w.t.Helper()
	r := &concern.Report{Node: node, Incarnation: w.s.Nodes[node].Incarnation, Source: concern.LinkSource("lan")}
	for _, c := range found {
		r.List = append(r.List, concern.Of(c.On(node)))
	}
	w.do(state.Command{Concerns: r})
}

// leaveLink lets group a leave n1 for the node, as a leader would.
func (w *planWorld) leaveLink(to string) {
	w.t.Helper()
	w.linkOf("n1", linkLossy, linkBetter(to))
	list := new(Planner).Plan(w.s, 1, start).Decisions
	if len(list) != 1 || list[0].Group != "a" || list[0].To != to {
		w.t.Fatalf("the plan is %+v", list)
	}
	i := w.s.Instance("a", "n1")
	w.do(state.Command{Release: &state.Release{Node: "n1", Incarnation: i.Incarnation, Group: "a", Generation: i.Generation, Cause: list[0].Cause, To: to}})
	w.report("a", "n1", state.OutcomeReleased)
	w.want("acquire a " + to)
	w.online("a", to)
}

func TestGroupLeavesBadLinkAndReturnsAfterTheTrial(t *testing.T) {
	for _, placed := range []bool{false, true} {
		w := onLink(t, cluster.BadLinkMove)
		if placed {
			w.do(state.Command{MoveGroup: &state.MoveGroup{Group: "a", Node: "n1"}})
		}
		w.linkOf("n1", linkLossy)
		w.want()
		w.says("a", "only to a node whose link is clean")
		w.leaveLink("n2")
		w.linkOf("n1", linkLossy)
		w.want()
		w.linkOf("n1", linkOnTrial)
		w.want()
		w.says("a", "works again")
		w.linkOf("n1")
		w.want("release a n2")
	}
}

func TestGroupStaysBehindBadLinkWithoutBetterNode(t *testing.T) {
	for name, spoil := range map[string]func(*planWorld){
		"it is on trial": func(w *planWorld) { w.linkOf("n2", linkOnTrial) },
		"it is bad too":  func(w *planWorld) { w.linkOf("n2", linkLossy) },
		"it is dead":     func(w *planWorld) { w.crash("n2") },
		"it is not ready": func(w *planWorld) {
			w.do(state.Command{Concerns: &concern.Report{Node: "n2", Incarnation: 1, Source: "test",
				List: []concern.Concern{{Code: "not_ready", Group: "a", Blocks: true, What: "its unit is masked"}}}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := onLink(t, cluster.BadLinkMove)
			w.linkOf("n1", linkLossy, linkBetter("n2"))
			w.want("release a n1")
			spoil(w)
			w.want()
		})
	}
}

func TestBadLinkMovesGroupsUnlessOnlyAdviceIsWanted(t *testing.T) {
	for setting, want := range map[string][]string{"": {"release a n1"}, cluster.BadLinkAdvise: nil} {
		w := onLink(t, setting)
		w.linkOf("n1", linkLossy, linkBetter("n2"))
		w.want(want...)
	}
}

func TestBadLinkOnlyRanksNodesAfterFailure(t *testing.T) {
	w := onLink(t, cluster.BadLinkMove)
	w.linkOf("n2", linkLossy)
	w.crash("n1")
	w.want("acquire a n3", "acquire b n2")
	w.linkOf("n3", linkLossy)
	w.want("acquire a n2", "acquire b n2")
}

func TestOperatorMayChooseBadLink(t *testing.T) {
	w := onLink(t, cluster.BadLinkMove)
	w.linkOf("n1", linkLossy, linkBetter("n2"))
	w.index++
	w.s, _ = state.Apply(w.s, state.Entry{Index: w.index, Term: 1,
		Command: &state.Command{At: start.Add(time.Second), MoveGroup: &state.MoveGroup{Group: "a", Node: "n1"}}})
	w.want()
}

// The condition would send the group straight back.
func TestGroupDoesNotLeaveBadLinkForFailingCondition(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{Networks: []cluster.Network{{Name: "lan"}}, Settings: cluster.Settings{BadLink: cluster.BadLinkMove},
		Conditions: []cluster.Condition{script}, ResourceGroups: []cluster.ResourceGroup{{Name: "a", Network: "lan", Conditions: []string{script.Name}}}})
	w.check(true, "n1", "n2", "n3")
	w.online("a", "n1")
	w.linkOf("n1", linkLossy, linkBetter("n2"))
	w.want("release a n1")
	w.check(false, "n2")
	w.want()
}
