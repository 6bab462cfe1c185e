package state

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// first is the first generation of a cluster.
const first = 1<<generationBits | 1

// servingApps returns a cluster whose group rg, with the applications db and web, is ONLINE on a. say applies the next
// entry and returns its result.
func servingApps(t *testing.T) (say func(Command) Result, now func() *State) {
	t.Helper()
	d := &cluster.Definition{Name: "c", Nodes: []cluster.Node{{Name: "a"}, {Name: "b"}},
		ApplicationControllers: []cluster.ApplicationController{{Name: "db", StartScript: "/s", StopScript: "/p"}, {Name: "web", StartScript: "/s", StopScript: "/p"}},
		ResourceGroups:         []cluster.ResourceGroup{{Name: "rg", Nodes: []string{"a", "b"}, Applications: []string{"db", "web"}}}}
	d.Defaults()
	s, index := New(), uint64(0)
	say = func(c Command) Result {
		t.Helper()
		index++
		c.At, c.By = t0, "root"
		next, r := Apply(s, Entry{Index: index, Term: 1, Command: &c})
		s = next
		b, err := s.Encode()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Decode(b); err != nil {
			t.Fatal(err)
		}
		return r
	}
	for _, c := range []Command{
		{Create: &Create{ClusterID: "id", Definition: d}},
		{NodeBoot: &NodeBoot{Node: "a", BootID: "a1", AllStopped: true, Format: Format}},
		{NodeServices: &NodeServices{Nodes: []string{"a"}, Start: StartAuto}},
		{Acquire: &Acquire{Group: "rg", Node: "a", Incarnation: 1, Reason: "test"}},
		{Report: &Report{Node: "a", Incarnation: 1, Group: "rg", Generation: first, Outcome: OutcomeOnline}},
	} {
		if r := say(c); r.Refused != "" {
			t.Fatal(r.Refused)
		}
	}
	return say, func() *State { return s }
}

// A node's report on an application is replicated to all nodes, and ends with the instance.
func TestApplicationStatusIsReplicated(t *testing.T) {
	say, now := servingApps(t)
	report := AppReport{Node: "a", Incarnation: 1, Group: "rg", Generation: first, Application: "db", Trouble: TroubleFailed, Sentence: "licence expired"}
	if r := say(Command{AppReport: &report}); r.Refused != "" {
		t.Fatal(r.Refused)
	}
	i := now().Instance("rg", "a")
	if got := i.FailedApps(); !slices.Equal(got, []string{"db"}) || i.State != Online || i.Apps["db"].Sentence != "licence expired" {
		t.Fatalf("%v %+v", got, i)
	}
	late := report
	late.Generation = 0
	if r := say(Command{AppReport: &late}); r.Refused == "" {
		t.Error("a report about another generation was taken")
	}
	if r := say(Command{Release: &Release{Group: "rg", Node: "a", Incarnation: 1, Generation: first, Cause: CauseMove, Reason: "test"}}); r.Refused != "" {
		t.Fatal(r.Refused)
	}
	if i := now().Instance("rg", "a"); len(i.Apps) > 0 {
		t.Errorf("a group that is released has the trouble of before: %+v", i)
	}
	if r := say(Command{AppReport: &report}); r.Refused == "" {
		t.Error("a report about a group that is being released was taken")
	}
}

// clear restarts only applications that failed and were left alone, and stays compatible with daemons that lack this
// feature.
func TestClearRestartsFailedApplications(t *testing.T) {
	say, now := servingApps(t)
	say(Command{AppReport: &AppReport{Node: "a", Incarnation: 1, Group: "rg", Generation: first, Application: "db", Trouble: TroubleFailed}})
	if say(Command{ClearGroup: &ClearGroup{Group: "rg"}}); now().Instance("rg", "a").Restart != nil {
		t.Error("a clear of an older daemon restarts: replicas of two versions would differ")
	}
	if r := say(Command{ClearGroup: &ClearGroup{Group: "rg", Restart: true}}); r.Refused != "" {
		t.Fatal(r.Refused)
	}
	r := now().Instance("rg", "a").Restart
	if r == nil || !slices.Equal(r.Applications, []string{"db"}) || !r.IfFailed {
		t.Fatalf("the wish is %+v", r)
	}
	if g := now().Group("rg"); g.Generation != first || now().Instance("rg", "a").State != Online {
		t.Error("a restart has changed who holds the group")
	}
	say(Command{Restarted: &Restarted{Node: "a", Incarnation: 1, Group: "rg", Generation: first, Number: r.Number - 1}})
	if now().Instance("rg", "a").Restart == nil {
		t.Error("the end of an older restart ended this one")
	}
	say(Command{Restarted: &Restarted{Node: "a", Incarnation: 1, Group: "rg", Generation: first, Number: r.Number, Sentence: "done"}})
	if now().Instance("rg", "a").Restart != nil {
		t.Error("the wish outlives its end")
	}
}

// After a successful restart, a group that had a failed application and no other node is healthy again, and does not
// move when another node comes up. A restart that skipped a failed application, or did not work, changes nothing.
func TestSuccessfulRestartClearsGroupFailure(t *testing.T) {
	say, now := servingApps(t)
	say(Command{Report: &Report{Node: "a", Incarnation: 1, Group: "rg", Generation: first, Outcome: OutcomeAppFailed, Sentence: "db died"}})
	say(Command{AppReport: &AppReport{Node: "a", Incarnation: 1, Group: "rg", Generation: first, Application: "db", Trouble: TroubleFailed}})
	for _, c := range []struct {
		application  string
		failed, well bool
	}{{"web", false, false}, {"db", true, false}, {"", false, true}} {
		if r := say(Command{RestartGroup: &RestartGroup{Group: "rg", Application: c.application}}); r.Refused != "" {
			t.Fatal(r.Refused)
		}
		say(Command{Restarted: &Restarted{Node: "a", Incarnation: 1, Group: "rg", Generation: first, Number: now().Instance("rg", "a").Restart.Number, Failed: c.failed}})
		if i, mark := now().Instance("rg", "a"), now().Group("rg").Marks["a"]; i.Failed == c.well || (mark == nil) != c.well {
			t.Errorf("after a restart of %q, failed %v: failed %v, mark %+v", c.application, c.failed, i.Failed, mark)
		}
	}
	if r := say(Command{Report: &Report{Node: "a", Incarnation: 1, Group: "rg", Generation: first, Outcome: OutcomeAppFailed}}); r.Refused != "" || !now().Instance("rg", "a").Failed {
		t.Errorf("it fails again, and the log does not take it: %q", r.Refused)
	}
}

// A restart is refused where there is nothing that the cluster could restart.
func TestRestartIsRefused(t *testing.T) {
	say, _ := servingApps(t)
	for _, c := range []struct {
		before Command
		ask    RestartGroup
		why    string
	}{
		{Command{Noop: &Noop{}}, RestartGroup{Group: "rg", Application: "mail"}, "no application mail"},
		{Command{Noop: &Noop{}}, RestartGroup{Group: "other"}, "no group other"},
		{Command{SuspendGroup: &SuspendGroup{Group: "rg"}}, RestartGroup{Group: "rg"}, "suspended"},
		{Command{ResumeGroup: &ResumeGroup{Group: "rg"}}, RestartGroup{Group: "rg"}, ""},
		{Command{NodeLost: &NodeLost{Node: "a", Incarnation: 1, Sentence: "silent"}}, RestartGroup{Group: "rg"}, "ONLINE on no node"},
		{Command{NodeFound: &NodeFound{Node: "a", Incarnation: 1}}, RestartGroup{Group: "rg", Application: "db"}, ""},
		{Command{UnmanageGroup: &UnmanageGroup{Group: "rg"}}, RestartGroup{Group: "rg"}, "ONLINE on no node"},
	} {
		if r := say(c.before); r.Refused != "" {
			t.Fatal(r.Refused)
		}
		if r := say(Command{RestartGroup: &c.ask}); (r.Refused == "") != (c.why == "") || !strings.Contains(r.Refused, c.why) {
			t.Errorf("%+v: %q, wanted %q", c.ask, r.Refused, c.why)
		}
	}
}
