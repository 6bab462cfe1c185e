package testtool

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A test resets a node only if nothing else is lost: neither the quorum, nor a group that is on the node or arrives
// before the reset.
func TestResetIsRefusedIfQuorumOrGroupsAreAtRisk(t *testing.T) {
	for _, c := range []struct {
		what      string
		spoil     func(*fakeNode)
		held      bool // a group is here when the test asks
		comes     bool // a group arrives before the reset
		withGroup bool
		refused   string
		resets    int
	}{
		{what: "all is well", resets: 1},
		{what: "no deadman", spoil: func(n *fakeNode) {
			n.absent = true
		}, refused: "cannot reach its deadman"},
		{what: "mode e", spoil: func(n *fakeNode) {
			n.info = deadman.Info{Mode: lease.ModeEvent}
		}, refused: "its mode is e"},
		{what: "the quorum needs it", spoil: func(n *fakeNode) {
			n.alive = 2
		}, refused: "1 of 3 votes would be left"},
		{what: "a group is here", held: true, refused: "g1 is on this node"},
		{what: "a group is here, and may go", held: true, withGroup: true, resets: 1},
		{what: "a group comes", comes: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			cl := membertest.New(t, "n1")
			d := membertest.Definition("n1")
			d.ResourceGroups = []cluster.ResourceGroup{{Name: "g1", Nodes: []string{"n1"}}}
			show := func(held bool) {
				g := &state.Group{Instances: map[string]*state.Instance{"n1": {Held: held}}}
				cl.Show(&state.State{Definition: d, Groups: map[string]*state.Group{"g1": g}})
			}
			show(c.held)
			node := &fakeNode{alive: 3, info: deadman.Info{Mode: lease.ModeReset, Class: lease.Independent}}
			if c.spoil != nil {
				c.spoil(node)
			}
			r := New(cl.Member("n1"), Needs{Watchdog: node, Board: node}).Do(t.Context(), api.Caller{User: "root"}, &api.NodeTest{Action: api.TestReset, WithGroups: c.withGroup})
			if (r.State == api.RemoteRefused) != (c.refused != "") || !strings.Contains(r.Detail, c.refused) {
				t.Errorf("%s: %+v", c.what, r)
			}
			show(c.held || c.comes)
			time.Sleep(2 * pause)
			synctest.Wait()
			if node.resets != c.resets {
				t.Errorf("%s: %d resets", c.what, node.resets)
			}
		})
	}
}

// An inspection changes nothing, and reports every known obstacle to a reset.
func TestLook(t *testing.T) {
	cl := membertest.New(t, "n1")
	cl.Found(membertest.Definition("n1"))
	m := New(cl.Member("n1"), Needs{Instance: "i1", Device: "/dev/watchdog", Watchdog: &fakeNode{
		info:   deadman.Info{Mode: lease.ModeReset, Class: lease.Process, Armed: true, Device: 5 * time.Second, Warnings: []string{"b", "a"}},
		status: deadman.Status{Pets: 7}, warnings: []string{"a"}}})
	var r api.DeadmanReport
	out := m.Do(t.Context(), api.Caller{}, &api.NodeTest{Action: api.TestLook})
	if err := json.Unmarshal(out.Output, &r); err != nil {
		t.Fatalf("%+v: %v", out, err)
	}
	if !r.Connected || !r.CanReset || !r.Armed || r.Daemon != "i1" || r.Pets != 7 || r.Watchdog != 5 || len(r.Against) != 3 {
		t.Errorf("%+v", r)
	}
	if out = m.Do(t.Context(), api.Caller{}, &api.NodeTest{Action: "other"}); out.State != api.RemoteRefused {
		t.Errorf("an unknown test: %+v", out)
	}
}

// fakeNode implements Watchdog and Board for a cluster with three votes.
type fakeNode struct {
	info     deadman.Info
	status   deadman.Status
	warnings []string
	absent   bool // there is no deadman
	alive    int  // number of live votes
	resets   int
}

func (n *fakeNode) Reset(string) { n.resets++ }

func (n *fakeNode) Seen() (deadman.Info, deadman.Status, []string, bool) {
	return n.info, n.status, n.warnings, !n.absent
}

func (n *fakeNode) Status() api.Status {
	return api.Status{Cluster: api.Cluster{Quorum: api.Quorum{Alive: n.alive, Voters: 3, Needed: 2}}}
}
