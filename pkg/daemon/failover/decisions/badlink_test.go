package decisions

import (
	"testing"
	"testing/synctest"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// The clean node was reset, because it got its first lease while the vote and the lead were on their way to it.
func TestLeaderBehindBadLinkLeavesStartToSuccessor(t *testing.T) {
	for _, c := range []struct {
		name   string
		volume bool
		blamed string
		cause  state.Cause
		other  state.InstanceState
		waits  bool
	}{
		{"the last groups leave", true, "n1", state.CauseNetwork, state.Releasing, true},
		{"a group stays", true, "n1", state.CauseNetwork, state.Online, false},
		{"the group has failed", true, "n1", state.CauseFailure, state.Releasing, false},
		{"its link is clean", true, "n2", state.CauseNetwork, state.Releasing, false},
		{"no successor could do without its vote", false, "n1", state.CauseNetwork, state.Releasing, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			members := membertest.New(t, "n1", "n2")
			members.Volume = c.volume
			ds := New(members.Member("n1"), Needs{})
			view := &state.State{Concerns: concern.Board{{Node: c.blamed, Concern: concern.Of(problem.LinkLossy.About("net1"))}},
				Nodes: map[string]*state.Node{"n2": {Name: "n2", Incarnation: 1}},
				Groups: map[string]*state.Group{"db": {Intent: &state.Intent{From: "n1", To: "n2", Cause: c.cause}},
					"web": {Instances: map[string]*state.Instance{"n1": {Held: true, State: c.other}}}}}
			start, led := scheduler.Decision{Op: scheduler.OpAcquire, Group: "db", Node: "n2"}, ds.NewLead(ds.Term())
			if got := ds.leaveToSuccessor(led, view, []scheduler.Decision{start}, ds.Now()); (len(got) == 0) != c.waits {
				t.Errorf("%s: decided %v", c.name, got)
			}
			if got := ds.leaveToSuccessor(led, view, []scheduler.Decision{start}, ds.Now().Add(successorWait)); len(got) != 1 {
				t.Errorf("%s: the start waits for ever", c.name)
			}
		})
	}
}
