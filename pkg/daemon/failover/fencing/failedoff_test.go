package fencing

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A queried device answers each query in the same way.
type queried struct {
	Fencer
	power fenceagent.Power
	err   error
}

func (q queried) Check(context.Context, *cluster.FenceDevice, string) (fenceagent.Power, error) {
	return q.power, q.err
}

func TestFailedOffCountsIfTheDeviceAnswers(t *testing.T) {
	for device, want := range map[queried]bool{{power: fenceagent.On}: true, {power: fenceagent.Off}: false, {err: errors.New("no route")}: false} {
		synctest.Test(t, func(t *testing.T) {
			c, d := membertest.New(t, "n1", "n2"), membertest.Definition("n1", "n2")
			d.FenceDevices = []cluster.FenceDevice{{Name: "pdu", Agent: "/usr/sbin/fence_apc", Nodes: []string{"n2"}}}
			c.Found(d)
			c.Lead("n1")
			fe := New(c.Member("n1"), Needs{Fencer: device})
			end := fe.looks.fence() // the next level is at work
			fe.noteOff(NewLead(fe.Term(), nil), d.FenceDevices[0], "n2", "", fenceagent.ErrUnknown)
			time.Sleep(3 * offQueryPause)
			end()
			time.Sleep(3 * offQueryPause)
			if got := Status(fe.View())[0]; got.OffFailed != want || (got.State == api.FenceDown) != want {
				t.Errorf("%+v: %+v", device, got)
			}
		})
	}
}
