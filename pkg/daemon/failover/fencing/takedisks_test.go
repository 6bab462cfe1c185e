package fencing

import (
	"context"
	"errors"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/leader"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/grants"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

type livingLoop struct{}

func (livingLoop) Alive() bool { return true }

// The grant is asked of the next leader, which knows only the log.
func TestNoGrantAfterTheFirstPreempt(t *testing.T) {
	for failing, granted := range map[string]bool{rpcReadDisks: true, rpcPreemptDisks: false} {
		c := membertest.New(t, "n1", "n2", "n3")
		d := membertest.Definition("n1", "n2", "n3")
		d.Settings.TakeDisks, d.VolumeGroups = true, []cluster.VolumeGroup{{Name: "dbvg"}}
		d.ResourceGroups = []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n2", "n1"}, VolumeGroups: []string{"dbvg"}}}
		c.Found(d)
		c.Commit(&state.Command{DiskTrial: &state.DiskTrial{By: "n1", Nodes: []string{"n1", "n2"}}})
		c.Commit(&state.Command{NodeLost: &state.NodeLost{Node: "n2", Incarnation: 1, Sentence: "silent"}})
		c.Lead("n1")
		fe, broken := New(c.Member("n1"), Needs{}), errors.New("hdisk2 does not answer")
		reached := false
		for _, rpc := range []string{rpcReadDisks, rpcPreemptDisks} {
			member.Serve(fe.Member, rpc, func(context.Context, string, diskOrder) ([]executor.Reservation, error) {
				if reached = rpc == failing; reached {
					return nil, broken
				}
				return nil, nil
			})
		}
		aim := leader.Shot{Subject: lease.Subject{Node: "n2", Incarnation: 1}, Disks: true, Groups: []string{"db"}}
		if _, err := fe.takeDisks(t.Context(), fe.Term().Number, aim, func() error { return nil }); err == nil || !reached {
			t.Fatalf("%s did not fail: %v", failing, err)
		}
		c.Lead("n3")
		next := grants.New(c.Member("n3"), grants.Needs{Loop: livingLoop{}})
		a := next.Grant(t.Context(), "n2", lease.Request{Node: "n2", BootID: c.Member("n2").BootKey(), Urgent: true})
		if (a.Grant != nil) != granted {
			t.Errorf("after %s has failed: %+v", failing, a)
		}
	}
}
