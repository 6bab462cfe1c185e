package scheduler

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

var (
	proxy  = cluster.Condition{Name: "check", Processes: []string{"haproxy"}}
	script = cluster.Condition{Name: "check", Script: "/opt/check", Interval: 500 * time.Millisecond}
)

// checked has a group web with one condition, which no node has reported yet.
func checked(t *testing.T, c cluster.Condition, nodes ...string) *planWorld {
	t.Helper()
	d := &cluster.Definition{Conditions: []cluster.Condition{c},
		ResourceGroups: []cluster.ResourceGroup{{Name: "web", Nodes: nodes, Conditions: []string{c.Name}}}}
	if c.Group != "" {
		clone := concurrent(c.Group)
		clone.Nodes = nodes
		d.ResourceGroups = append(d.ResourceGroups, clone)
	}
	return newPlanWorld(t, d)
}

func (w *planWorld) check(passing bool, nodes ...string) {
	w.t.Helper()
	for _, n := range nodes {
		w.do(state.Command{ConditionState: &state.ConditionState{Node: n, Incarnation: w.s.Nodes[n].Incarnation, Condition: "check",
			Passing: passing, Sentence: "no answer"}})
	}
}

func (w *planWorld) crash(node string) {
	w.t.Helper()
	w.do(state.Command{Proof: &state.Proof{Node: node, Incarnation: w.s.Nodes[node].Incarnation, Kind: state.ProofOperator}})
}

// says checks that explain has the text, in a sentence or in a verdict.
func (w *planWorld) says(group, text string) {
	w.t.Helper()
	e := Explain(w.s, group, start)
	said := strings.Join(e.Sentences, "\n")
	for _, v := range e.Nodes {
		said += "\n" + v.Reason
	}
	if !strings.Contains(said, text) {
		w.t.Errorf("explain lacks %q:\n%s", text, said)
	}
}

// waitsUntil checks that the plan is empty until it asks to be woken, and then has one decision for the node.
func (w *planWorld) waitsUntil(after time.Duration, node string) {
	w.t.Helper()
	at := start.Add(after)
	if p := Plan(w.s, at.Add(-time.Millisecond)); len(p.Decisions) != 0 || !p.Next.Equal(at) {
		w.t.Fatalf("just before %v: %+v", after, p)
	}
	if p := Plan(w.s, at); len(p.Decisions) != 1 || p.Decisions[0].Node != node {
		w.t.Fatalf("after %v: %+v", after, p)
	}
}

func TestStartWaitsForReportsButNotForEver(t *testing.T) {
	w := checked(t, proxy)
	w.waitsUntil(7*time.Second, "n1")
	w.says("web", "it waits, because n1 has not reported check yet")
	w.queued("web n1")
	w.check(true, "n2")
	w.waitsUntil(7*time.Second, "n2")
	w.check(true, "n1")
	w.want("acquire web n1") // n3 could not change that
}

func TestStartOnHomeNodeWaitsForItsReport(t *testing.T) {
	w := checked(t, proxy)
	w.s.Definition.ResourceGroups[0].Startup = cluster.OnlineOnHomeNode
	w.check(true, "n2", "n3")
	w.want()
	w.check(false, "n1")
	w.want("acquire web n2")
}

func TestTakeoverWaitsOnlyIfReportCanMatter(t *testing.T) {
	w := checked(t, proxy)
	w.online("web", "n1")
	w.crash("n1")
	w.waitsUntil(7*time.Second, "n2")
	open := w.s
	w.check(true, "n3")
	w.want("acquire web n3")
	w.s = open
	w.crash("n3")
	w.want("acquire web n2")
}

func TestUnknownNeitherStopsNorMovesNorStartsRequired(t *testing.T) {
	required := proxy
	required.Required = true
	w := checked(t, required)
	if p := Plan(w.s, start.Add(time.Hour)); len(p.Decisions) != 0 {
		t.Errorf("it starts without a report: %+v", p.Decisions)
	}
	w.online("web", "n1")
	w.check(true, "n2")
	w.want()

	w = checked(t, proxy)
	w.online("web", "n1")
	w.check(false, "n1")
	w.want()
}

func TestPlanAsksToBeWokenAfterHoldOff(t *testing.T) {
	for _, required := range []bool{false, true} {
		c := script
		c.Required = required
		w := checked(t, c)
		w.check(true, "n1", "n2")
		w.online("web", "n1")
		w.check(false, "n1")
		w.waitsUntil(550*time.Millisecond, "n1")
		if p := Plan(w.s, start.Add(-time.Hour)); len(p.Decisions) != 1 {
			t.Errorf("a clock that was set back delays the move: %+v", p)
		}
	}
}

func TestFailingStandbyIsExplainedAndRefused(t *testing.T) {
	w := checked(t, proxy, "n1", "n2")
	w.check(true, "n1")
	w.check(false, "n2")
	w.online("web", "n1")
	const why = "check has failed on n2 since 2026-01-05T09:00:00Z (no answer)"
	w.says("web", why)
	w.says("web", "if n1 fails, it moves to n2 as a last resort")
	if Explain(w.s, "web", start).Nodes[1].Can {
		t.Error("a rolling update would hand the group to n2")
	}
	move := &state.Command{MoveGroup: &state.MoveGroup{Group: "web", Node: "n2"}}
	if got := Admit(w.s, move, start).Refused; !strings.Contains(got, why) || !strings.HasSuffix(got, "clmgr query condition check") ||
		!strings.Contains(got, "clmgr modify resource_group web CONDITIONS-=check") {
		t.Errorf("the move: %q", got)
	}
	fit := func(_, _ string) string { return "" }
	if gap := Gaps(w.s, start, fit)["web"]; gap.Why != why || gap.Condition != "check" || gap.ByDesign {
		t.Errorf("the gap: %+v", gap)
	}

	w.check(false, "n1") // now n2 is no worse
	w.says("web", "it stays on n1 although check has failed on n1")
	if !Explain(w.s, "web", start).Nodes[1].Can || Admit(w.s, move, start).Refused != "" || Gaps(w.s, start, fit)["web"].Condition != "" {
		t.Error("a condition that fails everywhere bars n2")
	}
}

func TestFollowerStartsAfterAndStopsBeforeItsGroup(t *testing.T) {
	w := checked(t, cluster.Condition{Name: "check", Group: "cache"}, "n1", "n2")
	w.want("acquire cache n1", "acquire cache n2")
	w.acquiring("cache", "n1")
	w.online("cache", "n2")
	w.want()
	w.report("cache", "n1", state.OutcomeOnline)
	w.want("acquire web n1")
	w.online("web", "n1")
	running := w.s
	for _, stop := range []state.Command{{OfflineGroup: &state.OfflineGroup{Group: "cache", Node: "n1"}},
		{NodeServices: &state.NodeServices{Nodes: []string{"n1"}, Stop: state.StopMove}}} {
		w.s = running
		w.do(stop)
		w.want("release web n1")
		w.releasing("web", "n1")
		w.want()
		w.report("web", "n1", state.OutcomeReleased)
		w.want("release cache n1", "acquire web n2")
	}
}
