package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/check"
)

// Every form of check, valid or not, prints one line and exits with a plugin status.
func TestCheck(t *testing.T) {
	l := newLab(t)
	l.backend.Change(func(st *api.Status) {
		st.Groups[0].Wanted, st.Groups[1].Wanted = api.GroupOnline, api.GroupOffline
		st.Fences = []api.FenceDevice{{Name: "ipmi", State: api.FenceAnswers}}
	})
	well := func(*api.Status) {}
	failed := func(st *api.Status) { st.Groups[0].Applications[0].State = api.AppFailed }
	for _, tc := range []struct {
		args   string
		change func(*api.Status)
		status int
		out    string
	}{
		{"check", well, check.CheckOK, "HOLDFAST OK - c1: No problems: 1 of 2 groups online (1 stopped), 3 of 3 nodes up, one more failure is survived; rg2 is offline because an operator stopped it | nodes_up=3;;;0;3 groups_online=1;;;0;1 quorum_spare=1"},
		{"check", func(st *api.Status) { st.Groups = st.Groups[:1] }, check.CheckOK, "HOLDFAST OK - c1: All is well: 1 of 1 groups online"},
		{"chec resource_group rg1 NODE=node1", well, check.CheckOK, "HOLDFAST OK - c1: rg1 is ONLINE on node1"},
		{"CHECK rg rg1 node=node2", well, check.CheckWarning, "HOLDFAST WARNING - c1: rg1 is ONLINE on node1, but not on node2"},
		{"check rg1", well, check.CheckOK, "rg1 is ONLINE on node1"},
		{"check rg rg2", well, check.CheckOK, "rg2 is OFFLINE"},
		{"check node node2", well, check.CheckOK, "node2 is NORMAL"},
		{"check node", well, check.CheckOK, "no problems with any node"},
		{"check fence_device ipmi", well, check.CheckOK, "no problems with ipmi"},
		{"check", func(st *api.Status) { st.Nodes[1].State = api.NodeDead }, check.CheckWarning, "HOLDFAST WARNING - c1: Services run, with a warning: node2 is down; Start the machine"},
		{"check node node2", func(st *api.Status) { st.Nodes[1].State = api.NodeDead }, check.CheckWarning, "node2 is down"},
		{"check node node1", func(st *api.Status) { st.Nodes[1].State = api.NodeDead }, check.CheckOK, "node1 is NORMAL"},
		{"check", failed, check.CheckCritical, "the application app1 of rg1 has failed on node1"},
		{"check rg rg1", failed, check.CheckCritical, "HOLDFAST CRITICAL - c1: the application app1 of rg1 has failed on node1"},
		{"check -v", failed, check.CheckCritical, "\nERROR: the application app1 of rg1 has failed on node1\n"},
		{"check rg rg2", failed, check.CheckOK, "rg2 is OFFLINE"},
		{"check", func(st *api.Status) { age := 10.0; st.Cluster.AgeSeconds = &age }, check.CheckUnknown, "HOLDFAST UNKNOWN - c1: The state is not known: node1 has not heard"},
		{"check rg rg1 NODE=node1", func(st *api.Status) { age := 10.0; st.Cluster.AgeSeconds = &age }, check.CheckUnknown, "node1 has not heard"},
		{"check", func(st *api.Status) { *st = api.Status{Cluster: api.Cluster{State: api.ClusterNotConfigured}} }, check.CheckUnknown, "does not belong to a cluster"},
		{"check", func(st *api.Status) { failed(st); st.Groups[0].Applications[0].Name = "a|b\nc" }, check.CheckCritical, "application a/b; c of rg1"},
		{"check rg rg9", well, check.CheckUnknown, `HOLDFAST UNKNOWN - there is no resource_group "rg9"`},
		{"check nonsense", well, check.CheckUnknown, `"nonsense" is not a group, a node, or a class`},
		{"check NODE=node1", well, check.CheckUnknown, "NODE= needs one resource group"},
		{"check rg rg1 NODE=node9", well, check.CheckUnknown, `there is no node "node9"`},
		{"check FORMAT=xml", well, check.CheckUnknown, "use nagios or checkmk"},
		{"check FOO=bar", well, check.CheckUnknown, "has no attribute FOO"},
		{"check --foo", well, check.CheckUnknown, "there is no option --foo"},
		{"--foo check", well, check.CheckUnknown, "there is no option --foo"},
		{"check a b c", well, check.CheckUnknown, "HOLDFAST UNKNOWN - "},
		{"check --socket /nowhere/s", well, check.CheckUnknown, "HOLDFAST UNKNOWN - "},
	} {
		var before api.Status
		l.backend.Change(func(st *api.Status) { text, _ := json.Marshal(st); _ = json.Unmarshal(text, &before); tc.change(st) })
		r := l.run(strings.Fields(tc.args)...)
		if r.status != tc.status || !strings.Contains(r.out, tc.out) || r.errors != "" {
			t.Errorf("%s: status %d, want %d with %q; got %q and errors %q", tc.args, r.status, tc.status, tc.out, r.out, r.errors)
		}
		if n := strings.Count(r.out, "\n"); n != 1 && !strings.Contains(tc.args, "-v") {
			t.Errorf("%s: %d lines", tc.args, n)
		}
		l.backend.Change(func(st *api.Status) { *st = before })
	}
}

func TestCheckMachineReadableOutput(t *testing.T) {
	l := newLab(t)
	l.backend.Change(func(st *api.Status) { st.Groups[0].Suspended, st.Groups[1].Wanted = true, api.GroupOffline })
	var out check.Checked
	if r := l.run("check", "-o", "json"); r.status != check.CheckWarning || json.Unmarshal([]byte(r.out), &out) != nil || out.Status != check.CheckWarning ||
		out.Problems[0].Command != "clmgr resume resource_group rg1" {
		t.Errorf("%+v\n%+v", r, out)
	}
	r := l.run("check", "FORMAT=checkmk")
	want := `1 "Holdfast c1" nodes_up=3;;;0;3|groups_online=1;;;0;1|quorum_spare=1 rg1 is suspended, so no other node takes it over if its node fails; Resume it after the maintenance: clmgr resume resource_group rg1
1 "Holdfast c1 group rg1" - rg1 is suspended, so no other node takes it over if its node fails; Resume it after the maintenance: clmgr resume resource_group rg1
0 "Holdfast c1 group rg2" - rg2 is OFFLINE
0 "Holdfast c1 node node1" - node1 is NORMAL
0 "Holdfast c1 node node2" - node2 is NORMAL
0 "Holdfast c1 node node3" - node3 is NORMAL
`
	if r.status != 0 || r.out != want {
		t.Errorf("status %d, got\n%swant\n%s", r.status, r.out, want)
	}
	// Without an answer it still prints a line, and exits with the status that makes Checkmk read it.
	for _, line := range []string{"check FORMAT=checkmk --socket /nowhere/s", "check FORMAT=checkmk node1"} {
		if r := l.run(strings.Fields(line)...); r.status != 0 || !strings.HasPrefix(r.out, `3 "Holdfast" - `) || strings.Count(r.out, "\n") != 1 {
			t.Errorf("%s: %+v", line, r)
		}
	}
}
