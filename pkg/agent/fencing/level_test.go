package fencing

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/agent/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/cause/causetest"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/executor/fence"
	"github.com/holdfast-ha/holdfast/pkg/leader"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// wrongPlug stands in for a device that points at another machine, which is off.
type wrongPlug struct{}

func (wrongPlug) Check(context.Context, *cluster.FenceDevice, string) (fence.Power, error) {
	return fence.Off, nil
}

func (wrongPlug) Off(context.Context, *cluster.FenceDevice, string, func() error) (string, error) {
	return "off", nil
}

func TestFalseOffIsNoProofInAnyWording(t *testing.T) {
	defer causetest.Garble()()
	const released = "as off, but that node answers"
	for name, alter := range map[string]func(*fenceAnswer){
		"only the code":                func(a *fenceAnswer) { a.Failed = causetest.Nonsense },
		"a leader that knows no codes": func(a *fenceAnswer) { a.Cause = "" },
		"an old record":                func(a *fenceAnswer) { *a = fenceAnswer{Failed: "it reports node n2 " + released + ": correct PLUGS"} },
	} {
		for _, format := range []int{10, state.Format} {
			t.Run(fmt.Sprint(name, " with format ", format), func(t *testing.T) {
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
				alter(&a)
				var checks leader.Checks
				checks.Due(fe.View(), "n1", 0)
				news := checks.Record(fe.View(), &leader.Check{Device: d.FenceDevices[0]}, a.Cause, a.Failed, false, 0)
				if news == nil {
					t.Fatal("the first false report is not recorded")
				}
				if got := news.FenceCheck; format == 10 && (got.Cause != "" || !strings.Contains(got.Failed, released)) {
					t.Errorf("an old node gets %+v", got)
				}
				c.Commit(news)
				if proof, err := fe.OffByLevel(t.Context(), d, d.FenceDevices, "n2"); err == nil {
					t.Errorf("%q counts as a proof", proof)
				}
			})
		}
	}
}
