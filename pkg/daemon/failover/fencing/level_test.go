package fencing

import (
	"context"
	"fmt"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/leader"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem/problemtest"
)

// wrongPlug stands in for a device that points at another machine, which is off.
type wrongPlug struct{}

func (wrongPlug) Check(context.Context, *cluster.FenceDevice, string) (fenceagent.Power, error) {
	return fenceagent.Off, nil
}

func (wrongPlug) Off(context.Context, *cluster.FenceDevice, string, func() error) (string, error) {
	return "off", nil
}

// revivedPlug is a wrongPlug whose machine has been switched on.
type revivedPlug struct{ orders int }

func (*revivedPlug) Check(context.Context, *cluster.FenceDevice, string) (fenceagent.Power, error) {
	return fenceagent.On, nil
}

func (p *revivedPlug) Off(context.Context, *cluster.FenceDevice, string, func() error) (string, error) {
	p.orders++
	return "off", nil
}

func TestFalseOffIsNoProofInAnyWording(t *testing.T) {
	defer problemtest.Garble()()
	for _, format := range []int{state.OldestPeer, state.Format} {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) {
			c, d := membertest.New(t, "n1", "n2"), membertest.Definition("n1", "n2")
			d.FenceDevices = []cluster.FenceDevice{{Name: "pdu", Agent: "/usr/sbin/fence_apc", Nodes: []string{"n2"}}}
			c.Found(d)
			c.Commit(&state.Command{NodeBoot: &state.NodeBoot{Node: "n2", BootID: "again", Replaces: 1, AllStopped: true, Format: format}})
			fe := New(c.Member("n1"), Needs{Fencer: wrongPlug{}})
			New(c.Member("n2"), Needs{Fencer: wrongPlug{}})
			member.Serve(c.Member("n2"), "ping", func(context.Context, string, []byte) ([]byte, error) { return nil, nil })
			if seen := fe.View().NewSeenOn(&d.FenceDevices[0], "n2"); seen != nil {
				if proof, err := fe.OffByLevel(t.Context(), d, d.FenceDevices, "n2"); err == nil {
					t.Errorf("%q counts as a proof, although the device has never seen this boot", proof)
				}
				c.Commit(seen)
			}
			if _, err := fe.OffByLevel(t.Context(), d, d.FenceDevices, "n2"); err != nil {
				t.Fatalf("before the check: %v", err)
			}
			a, err := member.Ask[fenceAnswer](t.Context(), fe.Member, "n2", rpcFenceCheck, fenceQuestion{Device: "pdu", Nodes: []string{"n2"}})
			if err != nil || a.Failed == "" {
				t.Fatalf("%+v, %v", a, err)
			}
			a.Failed = problemtest.Nonsense
			var checks leader.Checks
			checks.Due(fe.View(), "n1", 0)
			news := checks.Record(fe.View(), &leader.Check{Device: d.FenceDevices[0]}, a.Cause, a.Failed, false, 0)
			if news == nil {
				t.Fatal("the first false report is not recorded")
			}
			c.Commit(news)
			if proof, err := fe.OffByLevel(t.Context(), d, d.FenceDevices, "n2"); err == nil {
				t.Errorf("%q counts as a proof", proof)
			}
			other := &revivedPlug{}
			fe.needs.Fencer = other
			if proof, err := fe.OffByLevel(t.Context(), d, d.FenceDevices, "n2"); err == nil || other.orders > 0 {
				t.Errorf("another machine got %d orders, and the proof is %q", other.orders, proof)
			}
		})
	}
}
