package grants

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/agent/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/deadman"
	"github.com/holdfast-ha/holdfast/pkg/lease"
)

// The log of a node with a stalled store keeps naming the old leader, which may be that node itself. Every request
// still reaches the newly elected leader.
func TestRequestFindsNewLeaderDespiteStalledLog(t *testing.T) {
	for _, asker := range []string{"n1", "n2"} {
		synctest.Test(t, func(t *testing.T) {
			names := []string{"n1", "n2", "n3"}
			cluster := membertest.New(t, names...)
			cluster.Found(membertest.Definition(names...))
			answer := func(node string, req lease.Request) Answer {
				if node == "n3" {
					return Answer{Grant: &lease.Grant{Nonce: req.Nonce, Node: req.Node}}
				}
				if node == "n1" {
					return Answer{Wait: "the term could not be confirmed"}
				}
				return Answer{Leader: "n3"}
			}
			for _, node := range names {
				member.Serve(cluster.Member(node), Method, func(_ context.Context, _ string, req lease.Request) (Answer, error) {
					return answer(node, req), nil
				})
			}
			m := NewRequests(cluster.Member(asker), RequestNeeds{Addresses: fakeAddresses(names), Volume: fakeVolume{},
				Granter: granterFunc(func(req lease.Request) Answer { return answer(asker, req) })})
			if m.Leader() != "n1" {
				t.Fatalf("the log names %q", m.Leader())
			}
			for i := range 3 {
				began, granted := time.Now(), false
				m.carry(t.Context(), deadman.Request{}, func(*lease.Grant) { granted = true })
				if took := time.Since(began); !granted || i > 0 && took > 0 {
					t.Errorf("request %d of %s: granted %v, after %v", i, asker, granted, took)
				}
			}
		})
	}
}
