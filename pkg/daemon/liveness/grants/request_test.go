package grants

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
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

// lateLoop makes its next pass at that time.
type lateLoop time.Time

func (l lateLoop) Alive() bool { return !time.Now().Before(time.Time(l)) }

// After a pause of the machine the deadman wakes before the loop, and the machine may pause again before its next request.
func TestRequestWaitsForNextPassOfLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, _, _ := leading(t, Needs{})
		var got outcomes
		dm := &aDeadman{requests: make(chan deadman.Request, 1), done: make(chan struct{}), granted: make(chan lease.Nonce, 1)}
		defer close(dm.done)
		m := NewRequests(cluster.Member("n2"), RequestNeeds{Loop: lateLoop(time.Now().Add(30 * time.Millisecond)),
			Addresses: fakeAddresses{"n1", "n2", "n3"}, Volume: fakeVolume{}, Outcomes: &got})
		go m.Carry(t.Context(), dm)
		dm.requests <- deadman.Request{At: m.Now()}
		for want := range int64(2) {
			time.Sleep(25 * time.Millisecond)
			if taken := got.taken.Load(); taken != want {
				t.Errorf("%d grants, want %d", taken, want)
			}
		}
	})
}
