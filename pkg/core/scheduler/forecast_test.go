package scheduler

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// acquiringOnN1 returns a world in which n1 is assigned group a and has armed its deadman.
func acquiringOnN1(t *testing.T) *planWorld {
	t.Helper()
	w := twoGroups(t)
	w.acquiring("a", "n1")
	w.do(state.Command{Armed: &state.Armed{Arming: "x", Fact: lease.Armed{Node: "n1", Incarnation: 1, Class: lease.Independent, Mode: lease.ModeReset,
		Watchdog: time.Second, MaxAge: time.Second}}})
	return w
}

func (w *planWorld) lost(node string) {
	w.do(state.Command{NodeLost: &state.NodeLost{Node: node, Incarnation: 1, Sentence: "no sign of life"}})
}

// During an outage, the forecast says where and when the group will start.
func TestForecast(t *testing.T) {
	w := acquiringOnN1(t)
	w.report("a", "n1", state.OutcomeOnline)
	want := func(at time.Duration, want string) {
		t.Helper()
		if got := Forecast(w.s, "a", start.Add(at)); got != want {
			t.Errorf("after %v: %q, wanted %q", at, got, want)
		}
	}
	want(0, "")
	w.lost("n1")
	want(0, "a will start on n2 in at most 3 s, when n1's lease has run out")
	want(1500*time.Millisecond, "a will start on n2 in at most 1 s, when n1's lease has run out")
	want(4*time.Second, "a will start on n2 at once: n1's lease has run out")
	want(time.Minute, "a will start on n2 as soon as it is certain that n1 is down; it has been silent for longer than its lease, "+
		"but that has proven nothing so far; if you know that it is off, clmgr confirm node_down n1")
	said := strings.Join(Explain(w.s, "a", start).Sentences, "\n")
	if !strings.Contains(said, "a will start on n2 in at most 3 s") {
		t.Errorf("explain says %s", said)
	}
	w.do(state.Command{NodeServices: &state.NodeServices{Nodes: []string{"n2"}, Stop: state.StopOffline}})
	if got := Forecast(w.s, "a", start); !strings.HasPrefix(got, "a will not start on another node, because ") || strings.Contains(got, "proof") {
		t.Errorf("without another node: %q", got)
	}
	w.do(state.Command{SuspendGroup: &state.SuspendGroup{Group: "a"}})
	want(0, "a is suspended, so no other node takes it over: clmgr resume resource_group a")
}

// Time proves nothing about a group that runs outside any lease.
func TestForecastWithoutALease(t *testing.T) {
	w := acquiringOnN1(t)
	w.report("a", "n1", state.OutcomeOnline)
	w.do(state.Command{UnmanageGroup: &state.UnmanageGroup{Group: "a"}})
	w.lost("n1")
	if got := Forecast(w.s, "a", start); !strings.Contains(got, "clmgr confirm node_down n1") {
		t.Errorf("%q", got)
	}
}

func TestRetryOfFailedFencingPromisesNoStart(t *testing.T) {
	w := acquiringOnN1(t)
	w.report("a", "n1", state.OutcomeOnline)
	w.lost("n1")
	n := w.s.Node("n1")
	n.Armed = nil // so that time proves nothing
	for i, failed := range []string{"", "no such plug", ""} {
		w.do(state.Command{Fence: &state.Fence{Node: "n1", Incarnation: n.Incarnation, Device: "pdu", Failed: failed}})
		if got := NewOutlook(w.s, start).StartsSoon("a"); got != (i == 0) {
			t.Errorf("step %d: it starts soon: %v", i, got)
		}
	}
}

func TestForecastReportsFailingFencing(t *testing.T) {
	w := acquiringOnN1(t)
	w.report("a", "n1", state.OutcomeOnline)
	w.lost("n1")
	n := w.s.Node("n1")
	n.Armed = nil // so that time proves nothing
	w.do(state.Command{Fence: &state.Fence{Node: "n1", Incarnation: n.Incarnation, Device: "pdu", Failed: "no such plug"}})
	if got := Forecast(w.s, "a", start); !strings.Contains(got, "by pdu failed: no such plug") {
		t.Errorf("%q", got)
	}
}

// A failover that needs more votes than are left is not promised.
func TestExplainCountsVotes(t *testing.T) {
	w := acquiringOnN1(t)
	w.report("a", "n1", state.OutcomeOnline)
	say := func(v *VoteCount) string {
		e := ExplainWith(w.s, "a", start, v)
		return strings.Join(e.Sentences, "\n") + "\n" + e.Nodes[1].Reason
	}
	unformatted := &VoteCount{Have: true, Total: 1, Alive: 1, Nodes: []string{"n1"}, Remedy: "format it: clmgr format repository repo"}
	if got := say(unformatted); strings.Contains(got, "it moves to") || !strings.Contains(got, "0 of 1 votes would be left, but 1 is needed") ||
		!strings.Contains(got, "Format it: clmgr format repository repo") || !strings.Contains(got, "only if an operator moves it") {
		t.Error(got)
	}
	if got := say(&VoteCount{Have: true, Total: 3, Alive: 3, Nodes: []string{"n1", "n2"}}); !strings.Contains(got, "if n1 fails, it moves to n2") {
		t.Error(got)
	}
	if got := say(&VoteCount{Total: 3, Alive: 1, Nodes: []string{"n2"}, Remedy: "start n1 again"}); !strings.Contains(got, "cannot reach a majority of the votes. Start n1 again") {
		t.Error(got)
	}
}

// A failure is no longer mentioned once the group runs on that node again.
func TestExplainOmitsResolvedFailures(t *testing.T) {
	w := acquiringOnN1(t)
	w.report("a", "n1", state.OutcomeAcquireFailed)
	if got := strings.Join(Explain(w.s, "a", start).Sentences, "\n"); !strings.Contains(got, "could not be acquired on n1") {
		t.Fatal(got)
	}
	w.do(state.Command{OnlineGroup: &state.OnlineGroup{Group: "a"}})
	w.online("a", "n1")
	if got := strings.Join(Explain(w.s, "a", start).Sentences, "\n"); strings.Contains(got, "could not be acquired") {
		t.Error(got)
	}
}

// Explain mentions a dead application although its group is ONLINE.
func TestExplainNamesDeadApplications(t *testing.T) {
	w := acquiringOnN1(t)
	w.report("a", "n1", state.OutcomeOnline)
	w.do(state.Command{AppReport: &state.AppReport{Node: "n1", Incarnation: 1, Group: "a", Generation: w.s.Groups["a"].Generation, Application: "app", Trouble: state.TroubleFailed, Sentence: "licence expired"}})
	if got := strings.Join(Explain(w.s, "a", start).Sentences, "\n"); !strings.Contains(got, "its application app has not been running on n1") ||
		!strings.Contains(got, "(licence expired). Repair it, then: clmgr clear resource_group a") {
		t.Error(got)
	}
}
