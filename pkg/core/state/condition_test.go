package state

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func withConditions(edit func(*cluster.Definition)) *cluster.Definition {
	d := &cluster.Definition{Name: "c", Nodes: []cluster.Node{{Name: "a"}, {Name: "b"}},
		Conditions: []cluster.Condition{{Name: "proxy", Processes: []string{"haproxy"}}, {Name: "cached", Group: "cache"}},
		ResourceGroups: []cluster.ResourceGroup{{Name: "web", Nodes: []string{"a", "b"}, Conditions: []string{"proxy", "cached"}},
			{Name: "cache", Nodes: []string{"a", "b"}, Startup: cluster.OnlineOnAllAvailable, Applications: []string{"redis"}}}}
	if edit != nil {
		edit(d)
	}
	return d
}

func proxyOn(node string, passing bool, why string) Command {
	return Command{ConditionState: &ConditionState{Node: node, Incarnation: 1, Condition: "proxy", Passing: passing, Sentence: why}}
}

func (l *log) condition(name, node string) (ConditionResult, bool) {
	return l.s.ConditionOn(l.s.Definition.Condition(name), node)
}

func TestOnlyChangesOfConditionAreEvents(t *testing.T) {
	l := newLog(t, withConditions(nil))
	l.up("a", "b")
	if _, known := l.condition("proxy", "a"); known {
		t.Error("it is known without a report")
	}
	for _, step := range []struct {
		passing bool
		event   string
	}{{true, ""}, {true, ""}, {false, EventConditionFailed}, {false, ""}, {true, EventConditionPassed}} {
		before := l.s
		was, _ := l.condition("proxy", "a")
		event := ""
		for _, e := range l.ok(proxyOn("a", step.passing, strings.Repeat("x", 5000))).Events {
			event += e.Name
		}
		now, known := l.condition("proxy", "a")
		if event != step.event || !known || now.Passing != step.passing || len(now.Sentence) > maxSentence {
			t.Errorf("%+v: event %q, result %+v", step, event, now)
		}
		if was.Index != 0 && was.Passing == now.Passing && now != was {
			t.Errorf("a repeated report changed %+v to %+v", was, now)
		}
		if before.Nodes["a"].Conditions["proxy"] != was {
			t.Error("the earlier state was changed")
		}
	}
}

func TestStaleReportOfConditionIsRefused(t *testing.T) {
	l := newLog(t, withConditions(nil))
	l.up("a", "b")
	for _, c := range []ConditionState{{Incarnation: 2, Condition: "proxy"}, {Incarnation: 1, Condition: "nothing"},
		{Incarnation: 1, Condition: "cached"}, {Incarnation: 1, Condition: "proxy", Version: 7}} {
		c.Node = "a"
		l.refused(Command{ConditionState: &c})
	}
	l.ok(proxyOn("a", true, ""))
	l.refused(Command{ConditionState: &ConditionState{Node: "a", Incarnation: 1, Condition: "proxy", Applied: l.index - 1}})
	l.ok(Command{Proof: &Proof{Node: "a", Incarnation: 1, Kind: ProofOperator}})
	l.refused(proxyOn("a", false, "late"))
	if _, known := l.condition("proxy", "a"); known {
		t.Error("it is known on a dead node")
	}
}

func TestReportOutlivesOnlyEditsThatKeepCheck(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(*cluster.Definition)
		kept bool
	}{
		"other fall":    {func(d *cluster.Definition) { d.Conditions[0].Fall, d.Conditions[0].Required = 3, true }, true},
		"other process": {func(d *cluster.Definition) { d.Conditions[0].Processes = []string{"nginx"} }, false},
		"unused":        {func(d *cluster.Definition) { d.ResourceGroups[0].Conditions = nil }, false},
		"node unlisted": {func(d *cluster.Definition) { d.ResourceGroups[0].Nodes = []string{"b"} }, false},
		"deleted":       {func(d *cluster.Definition) { d.Conditions, d.ResourceGroups[0].Conditions = nil, nil }, false},
	} {
		l := newLog(t, withConditions(nil))
		l.up("a", "b")
		l.ok(proxyOn("a", false, "gone"))
		before := l.s
		l.ok(Command{SetDefinition: &SetDefinition{Base: 1, Definition: withConditions(c.edit)}})
		if _, kept := l.s.Nodes["a"].Conditions["proxy"]; kept != c.kept || len(before.Nodes["a"].Conditions) != 1 {
			t.Errorf("%s: kept is %v, and the earlier state has %v", name, kept, before.Nodes["a"].Conditions)
		}
	}
}

func TestGroupConditionFollowsItsInstance(t *testing.T) {
	l := newLog(t, withConditions(nil))
	l.up("a", "b")
	want := func(passing, known bool) {
		t.Helper()
		if r, k := l.condition("cached", "a"); r.Passing != passing || k != known {
			t.Errorf("got %+v, known %v", r, k)
		}
	}
	want(false, true)
	l.ok(l.acquire("cache", "a"))
	want(false, false)
	l.ok(l.report("cache", "a", OutcomeOnline))
	want(true, true)
	for trouble, passing := range map[Trouble]bool{TroubleRestarting: false, TroubleFailed: false, TroubleUnwatched: true} {
		l.ok(Command{AppReport: &AppReport{Node: "a", Incarnation: 1, Group: "cache", Generation: l.s.Based("cache", "a"), Application: "redis", Trouble: trouble}})
		want(passing, true)
	}
}

func TestReportsEndWithBoot(t *testing.T) {
	l := newLog(t, withConditions(nil))
	l.up("a", "b")
	l.ok(proxyOn("a", true, ""))
	l.boot("a", "a-boot2", 1, true)
	if _, known := l.condition("proxy", "a"); known {
		t.Error("the report of the last boot still counts")
	}
}
