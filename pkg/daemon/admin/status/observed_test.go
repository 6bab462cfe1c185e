package status

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

func statusOf(age float64) api.Status {
	return api.Status{Time: time.Date(2026, 1, 5, 17, 43, 20, 0, time.UTC), Cluster: api.Cluster{State: api.ClusterStable, AgeSeconds: &age, StaleSeconds: 4},
		Nodes: []api.Node{{Name: "node1", State: api.NodeNormal, Leader: true}, {Name: "node2", State: api.NodeNormal, Lease: &api.Lease{Armed: true},
			Addresses: []api.Address{{Label: "svc2", Kind: api.AddressService, State: api.Up}}}},
		Groups: []api.Group{
			{Name: "rg1", Nodes: []string{"node1", "node2"}, Instances: []api.Instance{{Node: "node1", State: api.GroupOnline}, {Node: "node2", State: api.GroupOffline}},
				Applications: []api.Application{{Name: "app", Node: "node1", State: api.AppMonitored}}},
			{Name: "rg2", Nodes: []string{"node1", "node2"}, Instances: []api.Instance{{Node: "node1", State: api.GroupOffline}, {Node: "node2", State: api.GroupOnline}},
				Resources: []api.Resource{{Kind: "service_ip", Name: "svc2", Node: "node2", State: "running"}}},
		}}
}

// Without a leader, the other node and its groups are unknown. The local groups are shown as this node sees them.
func TestRemoteStateIsUnknownWithoutLeader(t *testing.T) {
	m := board(t, "node2")
	m.here.Store(&map[string]string{"rg1": api.GroupOffline, "rg2": api.GroupOffline}) // rg2 was released when the lease ran out
	view := &state.State{}
	s := statusOf(1)
	m.observed(&s, view)
	if s.Nodes[0].State != api.NodeNormal || s.Groups[0].Instances[0].State != api.GroupOnline {
		t.Fatalf("with a leader: %+v", s)
	}
	s = statusOf(16)
	m.observed(&s, view)
	if n := s.Nodes[0]; n.State != api.Unknown || n.Reason != "it was NORMAL at "+n.Since.Format(time.DateOnly)+"T17:43:04Z, when node2 last heard a leader" {
		t.Errorf("node1 is %s: %s", n.State, n.Reason)
	}
	if s.Nodes[1].State != api.NodeNormal {
		t.Errorf("this node is %s to itself", s.Nodes[1].State)
	}
	var got []string
	for _, g := range s.Groups {
		for _, i := range g.Instances {
			got = append(got, g.Name+" "+i.Node+" "+i.State)
		}
	}
	want := "rg1 node1 UNKNOWN, rg1 node2 OFFLINE, rg2 node1 UNKNOWN, rg2 node2 OFFLINE"
	if strings.Join(got, ", ") != want {
		t.Errorf("%s; wanted %s", strings.Join(got, ", "), want)
	}
	if s.Groups[0].Applications[0].State != api.Unknown || s.Groups[1].Resources[0].State != "unknown" || s.Nodes[1].Addresses[0].State != api.Down {
		t.Errorf("%+v", s)
	}
}

// An application that has failed on one node is shown as failed by every other node.
func TestFailedApplicationIsShownOnAllNodes(t *testing.T) {
	view := &state.State{Groups: map[string]*state.Group{"rg1": {Name: "rg1", Instances: map[string]*state.Instance{"node1": {State: state.Online, Held: true,
		Restart: &state.Restart{Number: 7, By: "root"},
		Apps:    map[string]*state.AppState{"app": {Trouble: state.TroubleFailed, Sentence: "licence expired"}}}}}}}
	s := statusOf(0)
	board(t, "node2").observed(&s, view)
	if a := s.Groups[0].Applications[0]; a.State != api.AppFailed || a.Reason != "licence expired" {
		t.Errorf("%+v", a)
	}
	if len(s.Pending) != 1 || s.Pending[0].Op != "restart" {
		t.Errorf("%+v", s.Pending)
	}
}

func TestOwnStateBeforeCatchingUp(t *testing.T) {
	for _, c := range []struct {
		logged          string
		armed, caughtUp bool
		want            string
	}{
		{logged: api.NodeNormal, want: api.Unknown},
		{logged: api.NodeLeaving, want: api.Unknown},
		{logged: api.NodeNormal, armed: true, want: api.NodeNormal},
		{logged: api.NodeNormal, caughtUp: true, want: api.NodeNormal},
		{logged: api.NodeOffline, want: api.NodeOffline},
		{logged: api.NodeOffline, armed: true, want: api.Unknown},
		{logged: api.NodeUnmanaged, armed: true, want: api.Unknown},
		{logged: api.NodeOffline, armed: true, caughtUp: true, want: api.NodeOffline},
	} {
		n := api.Node{State: c.logged, Lease: &api.Lease{Armed: c.armed}}
		if doubtServices(&n, c.caughtUp); n.State != c.want {
			t.Errorf("%+v: it is %s", c, n.State)
		}
	}
}

// A node that has booted may lead before the log knows of that boot. Its groups of the earlier boot do not run.
func TestGroupOfEarlierBootIsNotShownOnline(t *testing.T) {
	for armed, want := range map[bool]string{false: api.Unknown, true: api.GroupOnline} {
		s := statusOf(0)
		s.Cluster.LocalNode, s.Nodes[1].Lease.Armed = "node2", armed
		board(t, "node2").observed(&s, &state.State{})
		own, other := s.Groups[1], s.Groups[0]
		if own.On("node2").State != want || (own.Resources[0].State == "running") != armed {
			t.Errorf("armed %v: %+v", armed, own)
		}
		if other.On("node1").State != api.GroupOnline || other.Applications[0].State != api.AppMonitored {
			t.Errorf("armed %v: the other node's group is %+v", armed, other)
		}
	}
}
