package goal

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// status is a cluster of two nodes with one group.
func status(instances ...api.Instance) (*api.Status, *api.Group) {
	st := &api.Status{Nodes: []api.Node{{Name: "node1", State: api.NodeNormal}, {Name: "node2", State: api.NodeNormal}},
		Groups: []api.Group{{Name: "app_rg", Wanted: api.GroupOnline, Instances: instances}}}
	return st, &st.Groups[0]
}

// The waiting message describes the current state, not the state when the group left the node.
func TestWaitMessageShowsCurrentState(t *testing.T) {
	offline := func(node, reason string) api.Instance {
		return api.Instance{Node: node, State: api.GroupOffline, Reason: reason}
	}
	for _, c := range []struct {
		name      string
		instances []api.Instance
		down      string // the node that is down
		want      string
	}{
		{"it has failed before", []api.Instance{offline("node1", "node1 failed"), offline("node2", "")}, "",
			"waiting for app_rg to start on node1"},
		{"it is down", []api.Instance{offline("node1", "node1 failed"), offline("node2", "")}, "node1",
			"waiting for app_rg to start on node1 (node1 failed)"},
		{"something keeps it away", []api.Instance{{Node: "node1", State: api.GroupOffline, Due: "PARENT_OFFLINE", Reason: "db_rg is not online"}}, "",
			"waiting for app_rg to start on node1 (db_rg is not online)"},
		{"it starts", []api.Instance{{Node: "node1", State: api.GroupAcquiring, Reason: "home node"}, offline("node2", "")}, "",
			"starting app_rg on node1 (home node)"},
		{"it stops elsewhere", []api.Instance{offline("node1", "node1 failed"), {Node: "node2", State: api.GroupReleasing, Reason: "the operator moves it"}}, "",
			"moving app_rg to node1: stopping it on node2"},
	} {
		st, g := status(c.instances...)
		if c.down != "" {
			st.Node(c.down).State = api.NodeOffline
		}
		if got := coming(st, g, "node1"); got != c.want {
			t.Errorf("%s: %q, not %q", c.name, got, c.want)
		}
	}
}

// A failure is reported with its cause and the next command.
func TestErrorMessageHasCauseAndCommand(t *testing.T) {
	st, g := status(api.Instance{Node: "node1", State: api.GroupError, Reason: "its release failed: /srv is busy"})
	if got := coming(st, g, "node1"); !strings.HasPrefix(got, "app_rg could not be stopped on node1 (/srv is busy)") || !strings.Contains(got, "clmgr") {
		t.Errorf("%q", got)
	}
}

// A node counts as stopped once its services are, even if a group that could not be started anywhere is in error there.
// A group that could not be stopped keeps the node from stopping.
func TestStopGoalWithFailedGroup(t *testing.T) {
	st, _ := status(api.Instance{Node: "node1", State: api.GroupError, Reason: "it could not be started"})
	missing := func(node string) string {
		st.Node("node1").State = node
		return strings.Join(StopGoal([]string{"node1"}, api.ManageOffline).Missing(st), "; ")
	}
	for node, stops := range map[string]bool{api.NodeLeaving: false, api.NodeOffline: true, api.NodeDead: true} {
		if got := missing(node); (got == "") != stops {
			t.Errorf("%s: missing %q", node, got)
		}
	}
}

func TestInstanceThatStillStartsIsNotSaidToStop(t *testing.T) {
	st, g := status(api.Instance{Node: "node1", State: api.GroupOnline}, api.Instance{Node: "node2", State: api.GroupAcquiring})
	if got := notOnline(st, g, ""); len(got) != 1 || got[0] != "starting app_rg on node2" {
		t.Errorf("got %q", got)
	}
}

func TestElectionIsNoReasonToGiveUp(t *testing.T) {
	for state, givesUp := range map[string]bool{api.Unknown: false, api.ClusterUnstable: false, api.ClusterStable: true} {
		w := &Waiting{Goal: Goal{Missing: func(*api.Status) []string { return []string{"starting web"} }}}
		if w.Look(&api.Status{Cluster: api.Cluster{State: state, AgeSeconds: new(1.0), StaleSeconds: 5}}, time.Now()); (w.Verdict != "") != givesUp {
			t.Errorf("while the cluster is %s: %q, %q", state, w.Verdict, w.Lacks)
		}
	}
}

func TestNodeIsNotLeftWhileItsGroupHasFailedElsewhere(t *testing.T) {
	before, _ := status(api.Instance{Node: "node1", State: api.GroupOnline})
	for now, reached := range map[*api.Instance]bool{
		{Node: "node2", State: api.GroupOnline}:                                   true,
		{Node: "node2", State: api.GroupOnline, Service: api.ServiceFailed}:       false,
		{Node: "node2", State: api.GroupError, Reason: "it could not be started"}: false,
	} {
		st, g := status(*now)
		st.Node("node1").State = api.NodeOffline
		g.Generation++
		if missing := LeaveGoal(before, []string{"node1"}, api.ManageMove).Missing(st); (len(missing) == 0) != reached {
			t.Errorf("%+v: missing %q", now, missing)
		}
	}
}
