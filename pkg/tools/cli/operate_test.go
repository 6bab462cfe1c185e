package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// accept makes the backend take every request at index 11, and apply edit to the status at once.
func (l *lab) accept(edit func(*api.Status)) {
	l.backend.OnDo = func(api.Caller, api.Request) (api.Reply, error) {
		l.backend.Change(func(st *api.Status) {
			st.Cluster.AppliedIndex = 11
			if edit != nil {
				edit(st)
			}
		})
		return api.Reply{Index: 11}, nil
	}
}

func setInstance(st *api.Status, group, node, state, reason string) {
	i := st.Group(group).On(node)
	i.State, i.Reason, i.Due = state, reason, ""
}

func movedTo2(st *api.Status) {
	setInstance(st, "rg1", "node1", api.GroupOffline, "")
	setInstance(st, "rg1", "node2", api.GroupOnline, "")
}

// The four promised command lines work exactly as written.
func TestPromisedPowerHACommandsWork(t *testing.T) {
	stopAll := func(st *api.Status) {
		for i := range st.Nodes {
			st.Nodes[i].State = api.NodeOffline
		}
		st.Cluster.State = api.ClusterOffline
		setInstance(st, "rg1", "node1", api.GroupOffline, "")
	}
	for _, tc := range []struct {
		line string
		edit func(*api.Status)
		want api.Request
		YAML string
		say  string
	}{
		{line: "clmgr start cluster -o home", want: api.Request{Op: api.OpStart, Manage: api.ManageAuto, Placement: api.PlacementHome},
			edit: func(st *api.Status) { setInstance(st, "rg2", "node2", api.GroupOnline, "") }, say: "cluster services run on node1, node2 and node3"},
		{line: "clmgr stop cluster -m graceful", want: api.Request{Op: api.OpStop, Manage: api.ManageOffline}, edit: stopAll,
			say: "cluster services are stopped"},
		{line: "clmgr set failover -g rg1 -m next", YAML: "", say: "rg1: FALLOVER is FNPN"},
		{line: "clmgr set fallback -g rg2 -m never", YAML: "startup: OFAN\n    fallover: FNPN\n    fallback: NFB", say: "rg2: FALLBACK is NFB"},
	} {
		l := newLab(t)
		l.accept(tc.edit)
		got := l.run(strings.Fields(tc.line)[1:]...)
		if got.status != 0 || !strings.Contains(got.out, tc.say) {
			t.Errorf("%s: status %d, %q, %q", tc.line, got.status, got.out, got.errors)
		}
		if tc.want.Op != "" {
			reqs := l.backend.Requests()
			if len(reqs) != 1 {
				t.Fatalf("%s: %d requests", tc.line, len(reqs))
			}
			reqs[0].ID, reqs[0].Strict = "", false // the first attempt asks for the warnings
			if !reflect.DeepEqual(reqs[0], tc.want) {
				t.Errorf("%s: asked %+v", tc.line, reqs[0])
			}
		}
		if text, _ := l.backend.YAML(); !strings.Contains(text, tc.YAML) {
			t.Errorf("%s: the definition is now\n%s", tc.line, text)
		}
	}
}

func TestStopAndStartModes(t *testing.T) {
	for line, want := range map[string]string{
		"stop cluster":                        api.ManageOffline,
		"stop cluster -m takeover":            api.ManageMove,
		"stop node node1 -m FORCED":           api.ManageUnmanage,
		"offline node node1 MANAGE=unmanage":  api.ManageUnmanage,
		"offline cluster manage=Move":         api.ManageMove,
		"off no node1 WHEN=now MANAGE=offlin": "",
		"stop cluster -m nicely":              "",
		"stop cluster -m forced MANAGE=move":  "",
		"stop cluster WHEN=someday":           "",
		"start cluster -o manual":             api.ManageManual,
		"start cluster MANAGE=manual":         api.ManageManual,
		"start cluster -o somewhere":          "",
		"start cluster MANAGE=unmanage":       "",
	} {
		l := newLab(t)
		l.backend.OnDo = func(api.Caller, api.Request) (api.Reply, error) { return api.Reply{Refused: "seen"}, nil }
		got := l.run(strings.Fields(line)...)
		reqs := l.backend.Requests()
		switch {
		case want == "" && (len(reqs) != 0 || got.status != exit.Incorrect):
			t.Errorf("%s: asked %+v, status %d %q", line, reqs, got.status, got.errors)
		case want != "" && (len(reqs) != 1 || reqs[0].Manage != want || got.status != exit.Failed):
			t.Errorf("%s: asked %+v, status %d %q", line, reqs, got.status, got.errors)
		}
	}
}

func TestMoveWaitsForItsEffect(t *testing.T) {
	l := newLab(t)
	polls := make(chan struct{}, 100)
	l.backend.OnWait = func(uint64) { polls <- struct{}{} }
	l.backend.OnDo = func(api.Caller, api.Request) (api.Reply, error) {
		l.backend.Change(func(st *api.Status) {
			st.Cluster.AppliedIndex, st.Cluster.State = 11, api.ClusterUnstable
			setInstance(st, "rg1", "node1", api.GroupReleasing, "stopping app1")
		})
		return api.Reply{Index: 11}, nil
	}
	go func() {
		<-polls
		l.backend.Change(func(st *api.Status) {
			setInstance(st, "rg1", "node1", api.GroupOffline, "")
			setInstance(st, "rg1", "node2", api.GroupAcquiring, "starting app1")
		})
		<-polls
		l.backend.Change(func(st *api.Status) { st.Cluster.State = api.ClusterStable; movedTo2(st) })
	}()
	got := l.run("move", "resource_group", "rg1", "NODE=node2")
	if got.status != 0 || got.out != "rg1 is ONLINE on node2\n" {
		t.Fatalf("status %d, %q, %q", got.status, got.out, got.errors)
	}
	want := []string{
		"move resource_group rg1 NODE=node2: moving rg1 to node2: stopping it on node1 (stopping app1)",
		"move resource_group rg1 NODE=node2: starting rg1 on node2 (starting app1)",
	}
	if lines := strings.Split(strings.TrimSpace(got.errors), "\n"); !reflect.DeepEqual(lines, want) {
		t.Errorf("it showed\n%s", got.errors)
	}
}

// runOutOfTime runs a command that can only end by its time limit; %d stands for the seconds. On a busy machine even
// the daemon's first answer may come too late, so it tries longer limits until the daemon has answered.
func (l *lab) runOutOfTime(args ...string) (got outcome) {
	for _, seconds := range []string{"1", "5", "30"} {
		got = l.run(strings.Fields(strings.ReplaceAll(strings.Join(args, " "), "%d", seconds))...)
		if !strings.Contains(got.errors, "did not answer in time") && !strings.Contains(got.errors, "waiting for the daemon to answer") {
			break
		}
	}
	return got
}

func TestMoveWaitsForLocalApply(t *testing.T) {
	l := newLab(t)
	l.backend.Change(movedTo2) // the wanted state, but from before the command
	l.backend.OnDo = func(api.Caller, api.Request) (api.Reply, error) { return api.Reply{Index: 11}, nil }
	got := l.runOutOfTime("move", "rg", "rg1", "NODE=node2", "TIMEOUT=%d")
	if got.status != exit.Failed || !strings.Contains(got.errors, "index 10 of 11") {
		t.Errorf("status %d, %q, %q", got.status, got.out, got.errors)
	}
}

func TestTimeoutListsUnmetConditions(t *testing.T) {
	l := newLab(t)
	l.accept(func(st *api.Status) {
		st.Cluster.State = api.ClusterUnstable
		setInstance(st, "rg1", "node1", api.GroupReleasing, "/ha/stop runs for 400 s")
	})
	got := l.runOutOfTime("--timeout", "%d.9", "move", "rg", "rg1", "NODE=node2")
	for _, want := range []string{"not finished after ", ".9s", "moving rg1 to node2: stopping it on node1 (/ha/stop runs for 400 s)"} {
		if got.status != exit.Failed || got.out != "" || !strings.Contains(got.errors, want) {
			t.Errorf("status %d, %q, %q: want %q", got.status, got.out, got.errors, want)
		}
	}
}

func TestCommandFailsIfClusterSettlesWithoutEffect(t *testing.T) {
	l := newLab(t)
	l.accept(func(st *api.Status) {
		st.Cluster.State = api.ClusterError
		setInstance(st, "rg1", "node1", api.GroupOffline, "")
		setInstance(st, "rg1", "node2", api.GroupError, "/ha/start ended with 1")
	})
	got := l.run("move", "rg", "rg1", "NODE=node2")
	if got.status != exit.Failed || !strings.Contains(got.errors, "rg1 could not be started on node2 (/ha/start ended with 1). Repair it, then: clmgr clear resource_group rg1") {
		t.Errorf("status %d, %q, %q", got.status, got.out, got.errors)
	}
}

func TestStaleStatusDoesNotSatisfyGoal(t *testing.T) {
	l := newLab(t)
	age := 9.0
	l.accept(func(st *api.Status) { movedTo2(st); st.Cluster.AgeSeconds = &age })
	got := l.runOutOfTime("move", "rg", "rg1", "NODE=node2", "TIMEOUT=%d")
	if got.status != exit.Failed || !strings.Contains(got.errors, "node1 has not heard a leader for 9.0 s") {
		t.Errorf("status %d, %q, %q", got.status, got.out, got.errors)
	}
}

func TestClusterRefusalsAndErrors(t *testing.T) {
	for _, tc := range []struct {
		reply  api.Reply
		err    error
		status int
		want   string
	}{
		{api.Reply{Refused: "node2 is not up"}, nil, exit.Failed, "refused: node2 is not up"},
		{api.Reply{}, api.Errorf(api.CodeForbidden, "vera may only view"), exit.Failed, "vera may only view"},
		{api.Reply{}, api.Errorf(api.CodeNotFound, "there is no node"), exit.NotFound, "no node"},
		{api.Reply{}, api.Errorf(api.CodeInternal, "oh"), exit.Failed, "oh"},
	} {
		l := newLab(t)
		l.backend.OnDo = func(api.Caller, api.Request) (api.Reply, error) { return tc.reply, tc.err }
		got := l.run("move", "rg", "rg1", "NODE=node2")
		if got.status != tc.status || !strings.Contains(got.errors, tc.want) || got.out != "" {
			t.Errorf("%+v %v: status %d, %q, %q", tc.reply, tc.err, got.status, got.out, got.errors)
		}
	}
}

func TestRetriesDuringElectionKeepRequestID(t *testing.T) {
	l := newLab(t)
	ids := map[string]int{}
	l.backend.OnDo = func(_ api.Caller, r api.Request) (api.Reply, error) {
		if ids[r.ID]++; ids[r.ID] < 3 {
			code := api.CodeUnavailable
			if ids[r.ID] == 2 {
				code = api.CodeUncertain
			}
			return api.Reply{}, api.Errorf(code, "there is no leader")
		}
		l.backend.Change(func(st *api.Status) { st.Cluster.AppliedIndex = 11; movedTo2(st) })
		return api.Reply{Index: 11}, nil
	}
	got := l.run("move", "rg", "rg1", "NODE=node2")
	if got.status != 0 || len(ids) != 1 || !strings.Contains(got.errors, "there is no leader") {
		t.Errorf("status %d, ids %v, %q", got.status, ids, got.errors)
	}
}

func TestUnknownOutcomeIsReported(t *testing.T) {
	l := newLab(t)
	l.backend.OnDo = func(api.Caller, api.Request) (api.Reply, error) {
		return api.Reply{}, api.Errorf(api.CodeUncertain, "the leader was lost")
	}
	got := l.runOutOfTime("move", "rg", "rg1", "NODE=node2", "TIMEOUT=%d")
	if got.status != exit.Failed || !strings.Contains(got.errors, "does not know whether this was done") {
		t.Errorf("status %d, %q", got.status, got.errors)
	}
}

func TestLaterRefusalDoesNotDenyAnUnknownOutcome(t *testing.T) {
	l := newLab(t)
	tried := map[string]bool{}
	l.backend.OnDo = func(_ api.Caller, r api.Request) (api.Reply, error) {
		if tried[r.ID] {
			refusal := api.NotNow("no leader answers")
			refusal.Code = api.CodeRefused // ends the tries at once
			return api.Reply{}, refusal
		}
		tried[r.ID] = true
		return api.Reply{}, api.Errorf(api.CodeUncertain, "the leader was lost")
	}
	got := l.run("move", "rg", "rg1", "NODE=node2")
	if got.status != exit.Failed || !strings.Contains(got.errors, "no leader answers; clmgr does not know") || strings.Contains(got.errors, "nothing was done") {
		t.Errorf("status %d, %q", got.status, got.errors)
	}
}

func TestNoWaitIsReported(t *testing.T) {
	l := newLab(t)
	l.accept(nil)
	got := l.run("--no-wait", "move", "rg", "rg1", "NODE=node2")
	if got.status != 0 || !strings.Contains(got.out, "accepted by the cluster at index 11; not waiting for the effect") {
		t.Errorf("status %d, %q", got.status, got.out)
	}
	got = l.run("-o", "json", "--no-wait", "move", "rg", "rg1", "NODE=node2")
	var r session.Result
	if err := json.Unmarshal([]byte(got.out), &r); err != nil || r.Result != "committed" || r.Index != 11 {
		t.Errorf("%v: %s", err, got.out)
	}
}

func TestInterruptedWaitReportsCommandContinues(t *testing.T) {
	l := newLab(t)
	ctx, cancel := context.WithCancel(t.Context())
	l.accept(func(st *api.Status) { st.Cluster.State = api.ClusterUnstable })
	l.backend.OnWait = func(uint64) { cancel() }
	got := l.call(ctx, session.Env{Name: "clmgr"}, "move", "rg", "rg1", "NODE=node2")
	if got.status != exit.Failed || !strings.Contains(got.errors, "interrupted. The cluster continues with the command") {
		t.Errorf("status %d, %q", got.status, got.errors)
	}
}

func TestWaitsForConditionsFromCluster(t *testing.T) {
	l := newLab(t)
	l.backend.OnDo = func(api.Caller, api.Request) (api.Reply, error) {
		l.backend.Change(func(st *api.Status) { st.Cluster.AppliedIndex = 11; movedTo2(st) })
		return api.Reply{Index: 11, Waits: []api.Wait{{Group: "rg2", Node: "node3", State: api.GroupOnline}, {Node: "node3", State: api.NodeNormal},
			{Group: "rg1", State: api.GroupOnline}}}, nil
	}
	got := l.run("move", "rg", "rg1", "NODE=node2")
	if got.status != exit.Failed || !strings.Contains(got.errors, "waiting for rg2 to start on node3") || strings.Contains(got.errors, "NORMAL") {
		t.Errorf("status %d, %q", got.status, got.errors)
	}
}

// The waiting line and the list of unmet conditions mention each condition once, however many sources name it.
func TestUnmetConditionsAreListedOnce(t *testing.T) {
	l := newLab(t)
	placed := "the operator has placed it on node2"
	l.backend.OnDo = func(api.Caller, api.Request) (api.Reply, error) {
		l.backend.Change(func(st *api.Status) {
			st.Cluster.AppliedIndex, st.Cluster.State = 11, api.ClusterUnstable
			setInstance(st, "rg1", "node1", api.GroupReleasing, "stopping app1")
			setInstance(st, "rg1", "node2", api.GroupOffline, placed+"; "+placed)
		})
		return api.Reply{Index: 11, Waits: []api.Wait{{Group: "rg1", Node: "node2", State: api.GroupOnline}}}, nil
	}
	got := l.runOutOfTime("move", "rg", "rg1", "NODE=node2", "TIMEOUT=%d")
	line := "moving rg1 to node2: stopping it on node1 (stopping app1)"
	unfolded := strings.ReplaceAll(got.errors, "\n    ", " ")
	if got.status != exit.Failed || strings.Count(unfolded, line) != 2 || // once while waiting, once at the end
		!strings.Contains(unfolded, "NODE=node2: "+line+"\n") || !strings.HasSuffix(unfolded, "Still waiting:\nERROR:   "+line+"\n") {
		t.Errorf("status %d, %q", got.status, got.errors)
	}
	for _, c := range []struct{ in, want []string }{
		{nil, nil},
		{[]string{"a", "b"}, []string{"a", "b"}},
		{[]string{"a", "b", "a"}, []string{"a", "b"}},
		{[]string{"a", "a; more"}, []string{"a; more"}},
		{[]string{"a; more", "a"}, []string{"a; more"}},
		{[]string{"a", "ab"}, []string{"a", "ab"}},
	} {
		if out := goal.SaidOnce(c.in); !reflect.DeepEqual(out, c.want) {
			t.Errorf("%q: %q, want %q", c.in, out, c.want)
		}
	}
}

// TestGoals checks each operation against a cluster that has not reached its goal, and one that has.
func TestGoals(t *testing.T) {
	offline := func(st *api.Status) { setInstance(st, "rg1", "node1", api.GroupOffline, "") }
	node := func(name, state string) func(*api.Status) {
		return func(st *api.Status) { st.Node(name).State = state }
	}
	both := func(a, b func(*api.Status)) func(*api.Status) { return func(st *api.Status) { a(st); b(st) } }
	none := func(*api.Status) {}
	for _, tc := range []struct {
		line     string
		not, yes func(*api.Status)
		missing  string
	}{
		{"online rg rg2", none, func(st *api.Status) { setInstance(st, "rg2", "node3", api.GroupOnline, "") }, "waiting for rg2 to start (due to parent offline)"},
		{"online rg rg1,rg2", none, func(st *api.Status) { setInstance(st, "rg2", "node3", api.GroupOnline, "") }, "rg2 to start"},
		{"offline rg rg1", none, offline, "waiting for rg1 to stop on node1"},
		{"offline rg rg1 NODE=node1", none, offline, "waiting for rg1 to stop on node1"},
		{"offline rg rg1", func(st *api.Status) { setInstance(st, "rg1", "node1", api.Unknown, "") }, offline, "rg1 is UNKNOWN on node1"},
		{"start node node3", node("node3", api.NodeJoining), none, "starting cluster services on node3"},
		{"start cluster", func(st *api.Status) { setInstance(st, "rg1", "node2", api.GroupError, "fsck ended with 4") }, none, "rg1 could not be started on node2 (fsck ended with 4)"},
		{"start cluster -o home", none, func(st *api.Status) { setInstance(st, "rg2", "node2", api.GroupOnline, "") }, "waiting for the cluster to become stable"},
		{"stop node node1", node("node1", api.NodeLeaving), both(node("node1", api.NodeOffline), offline), "stopping cluster services on node1"},
		{"stop node node1", node("node1", api.NodeOffline), both(node("node1", api.NodeOffline), offline), "waiting for rg1 to stop on node1"},
		{"stop node node1 -m forced", node("node1", api.NodeNormal),
			both(node("node1", api.NodeUnmanaged), func(st *api.Status) { setInstance(st, "rg1", "node1", api.GroupUnmanaged, "") }), "stopping cluster services on node1"},
		{"stop node node3", node("node3", api.NodeSilent), node("node3", api.NodeDead), "node3 is SILENT"},
		{"unset priority rg2", none, func(st *api.Status) { st.Group("rg2").Override = nil }, "rg2 still prefers node3 because an operator chose it"},
		{"unset priority -g rg2", none, func(st *api.Status) { st.Group("rg2").Override = nil }, "rg2 still prefers"},
		{"clear rg rg1", func(st *api.Status) { setInstance(st, "rg1", "node2", api.GroupError, "again") }, none, "rg1 could not be started on node2 (again)"},
		{"clear node node2", node("node2", api.NodeQuarantined), none, "node2 is QUARANTINED"},
		{"suspend rg rg1", none, func(st *api.Status) { st.Group("rg1").Suspended = true }, "waiting for rg1 to be suspended"},
		{"resume rg rg1", func(st *api.Status) { st.Group("rg1").Suspended = true }, none, "waiting for rg1 to be resumed"},
		{"unmanage rg rg1", none, func(st *api.Status) { setInstance(st, "rg1", "node1", api.GroupUnmanaged, "") }, "rg1 is ONLINE on node1"},
		{"manage rg rg1", func(st *api.Status) { setInstance(st, "rg1", "node1", api.GroupUnmanaged, "") }, none, "rg1 is UNMANAGED on node1"},
		{"-f confirm node_down node3", node("node3", api.NodeSilent), node("node3", api.NodeDead), "to accept that node3 is down: node3 is SILENT"},
	} {
		var l *lab
		var got outcome
		for _, limit := range []string{"0.1", "1", "10"} { // on a busy machine even the first answer may take longer
			l = newLab(t)
			l.accept(both(tc.not, func(st *api.Status) { st.Cluster.State = api.ClusterUnstable }))
			got = l.run(append([]string{"--timeout", limit}, strings.Fields(tc.line)...)...)
			if !strings.Contains(got.errors, "did not answer in time") && !strings.Contains(got.errors, "waiting for the daemon to answer") {
				break
			}
		}
		if got.status != exit.Failed || got.out != "" || !strings.Contains(got.errors, tc.missing) {
			t.Errorf("%s, not done: status %d, %q, %q; want %q", tc.line, got.status, got.out, got.errors, tc.missing)
		}
		l = newLab(t)
		l.accept(tc.yes)
		got = l.run(strings.Fields(tc.line)...)
		if got.status != 0 || got.out == "" {
			t.Errorf("%s, done: status %d, %q, %q", tc.line, got.status, got.out, got.errors)
		}
	}
}

func TestStartAtHomeFailsWhenAGroupIsElsewhere(t *testing.T) {
	l := newLab(t)
	l.accept(func(st *api.Status) { setInstance(st, "rg2", "node3", api.GroupOnline, "") })
	got := l.run("start", "cluster", "-o", "home")
	if got.status != exit.Failed || !strings.Contains(got.errors, "rg2 is ONLINE on node3, but not on its home node node2") {
		t.Errorf("status %d, %q, %q", got.status, got.out, got.errors)
	}
	// A group that already ran away from its home node does not concern the start.
	l = newLab(t)
	l.backend.Change(func(st *api.Status) { movedTo2(st); setInstance(st, "rg2", "node2", api.GroupOnline, "") })
	l.accept(nil)
	if got := l.run("start", "cluster", "-o", "home"); got.status != 0 || !strings.Contains(got.out, "rg1 is ONLINE on node2") {
		t.Errorf("status %d, %q, %q", got.status, got.out, got.errors)
	}
}

// The status briefly looks settled between a command's log entry and the first resulting decision. That must not count.
func TestBrieflySettledStatusDoesNotCount(t *testing.T) {
	l := newLab(t)
	polls := make(chan struct{}, 100)
	l.backend.OnWait = func(uint64) { polls <- struct{}{} }
	go func() {
		<-polls
		l.backend.Change(func(st *api.Status) {
			st.Cluster.State = api.ClusterUnstable
			setInstance(st, "rg2", "node2", api.GroupAcquiring, "a planned start")
		})
		<-polls
		l.backend.Change(func(st *api.Status) {
			st.Cluster.State = api.ClusterError
			setInstance(st, "rg2", "node2", api.GroupError, "it did not start")
		})
	}()
	env := session.Env{Calmness: time.Minute}
	got := l.call(t.Context(), env, "modify", "rg", "rg2", "PRIORITY=3")
	if got.status != exit.Failed || !strings.Contains(got.errors, "but then rg2 could not be started on node2 (it did not start)") {
		t.Errorf("status %d, %q, %q", got.status, got.out, got.errors)
	}
	// A group that was in ERROR before is not this change's doing.
	if got := l.run("modify", "rg", "rg1", "PRIORITY=3"); got.status != 0 {
		t.Errorf("status %d, %q, %q", got.status, got.out, got.errors)
	}
}

func TestConfirmAsks(t *testing.T) {
	l := newLab(t)
	if got := l.run("confirm", "node_down", "node3"); got.status != exit.Missing || len(l.backend.Requests()) != 0 {
		t.Errorf("with nobody to ask: status %d, %q", got.status, got.errors)
	}
	l.accept(func(st *api.Status) { st.Node("node3").State = api.NodeDead })
	if got := l.call(t.Context(), session.Env{Terminal: true, Stdin: strings.NewReader("no\n")}, "confirm", "node_down", "node3"); got.status != exit.Failed ||
		len(l.backend.Requests()) != 0 {
		t.Errorf("a no: status %d, %q", got.status, got.errors)
	}
	if got := l.call(t.Context(), session.Env{Terminal: true, Stdin: strings.NewReader("yes\n")}, "confirm", "node_down", "node3"); got.status != 0 {
		t.Errorf("a yes: status %d, %q", got.status, got.errors)
	}
}

// Time spent at a prompt does not count against the command's timeout.
func TestPromptTimeIsExcludedFromTimeout(t *testing.T) {
	for _, line := range []string{"confirm node_down node3", "modify rg rg1 PRIORITY=5"} {
		var got outcome
		for _, limit := range []time.Duration{300 * time.Millisecond, 2 * time.Second} { // on a busy machine the rest may need longer
			l := newLab(t)
			l.accept(func(st *api.Status) { st.Node("node3").State = api.NodeDead })
			l.backend.OnDiff = func(api.DefinitionText) (api.Diff, error) {
				return api.Diff{Disruptive: []string{"an address goes"}}, nil
			}
			think := func(string) bool { <-time.After(limit + 50*time.Millisecond); return true }
			args := append(strings.Fields(line), "--timeout", limit.String())
			if got = l.call(t.Context(), session.Env{Confirm: think}, args...); got.status == 0 {
				break
			}
		}
		if got.status != 0 {
			t.Errorf("%s: %+v", line, got)
		}
	}
}

func TestTerminalShowsOneLiveLine(t *testing.T) {
	text := ""
	for _, limit := range []string{"0.1", "1", "10"} { // on a busy machine even the first answer may take longer
		l := newLab(t)
		l.accept(func(st *api.Status) { st.Cluster.State = api.ClusterUnstable })
		var errs syncBuffer
		l.call(t.Context(), session.Env{Terminal: true, Width: 60, Stderr: &errs}, "move", "rg", "rg1", "NODE=node2", "TIMEOUT="+limit)
		if text = errs.String(); strings.Contains(text, "\r\x1b[K") {
			break
		}
	}
	if !strings.Contains(text, "\r\x1b[K") || !strings.Contains(text, "...") {
		t.Errorf("got %q", text)
	}
	for part := range strings.SplitSeq(text, "\r\x1b[K") {
		if line := console.FirstLine(part); !strings.HasPrefix(line, "ERROR") && len(line) > 60 {
			t.Errorf("a live line of %d columns: %q", len(line), line)
		}
	}
}

func TestExplainProblemCode(t *testing.T) {
	l := newLab(t)
	for _, word := range []string{"group_error", "GROUP-ERROR"} {
		if got := l.run("explain", word); got.status != 0 || !strings.Contains(got.out, "clmgr clear resource_group GROUP") {
			t.Errorf("%s: status %d, %q, %q", word, got.status, got.out, got.errors)
		}
	}
	if got := l.run("explain", "group_eror"); got.status != exit.NotFound || !strings.Contains(got.errors, "group_error") {
		t.Errorf("a mistyped code: status %d, %q", got.status, got.errors)
	}
}

func TestExplain(t *testing.T) {
	l := newLab(t)
	l.backend.OnExplain = func(g, n string) (api.Explanation, error) {
		return api.Explanation{Group: g, Node: n, Sentences: []string{fmt.Sprintf("%s/%s\x1b[2J", g, n)},
			Nodes: []api.NodeVerdict{{Node: "node2", State: "NORMAL", Can: true}, {Node: "node3", State: "DEAD", Reason: "fenced"}}}, nil
	}
	for line, want := range map[string]string{"explain rg1": "rg1/?[2J\n", "explain rg1 node2": "rg1/node2?[2J\n", "explain resource_group rg1": "rg1/?[2J\n"} {
		got := l.run(strings.Fields(line)...)
		if got.status != 0 || !strings.HasPrefix(got.out, want) || !strings.Contains(got.out, "cannot take it (fenced)") {
			t.Errorf("%s: status %d, %q, %q", line, got.status, got.out, got.errors)
		}
	}
	if got := l.run("explain", "rg1", "node9"); got.status != exit.NotFound {
		t.Errorf("no such node: %d", got.status)
	}
}

func TestExplainKeepsTimesForScripts(t *testing.T) {
	l := newLab(t)
	l.backend.OnExplain = func(g, _ string) (api.Explanation, error) {
		return api.Explanation{Group: g, Sentences: []string{"gw has failed on node2 since 2020-01-05T09:00:00Z"}}, nil
	}
	for columns, want := range map[int]string{0: "since 2020-01-05T09:00:00Z", 200: "since 2020-01-05 09:00"} {
		if got := l.call(t.Context(), session.Env{Name: "clmgr", Columns: columns, Location: time.UTC}, "explain", "rg1"); !strings.Contains(got.out, want) {
			t.Errorf("%d columns: %q", columns, got.out)
		}
	}
}
