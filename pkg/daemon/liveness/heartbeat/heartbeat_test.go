package heartbeat

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/core/voting"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

// A follower starts an early election only when a majority of the voters has also lost the leader, and only once per
// suspicion.
func TestEarlyElectionNeedsMajorityWithoutLeader(t *testing.T) {
	for _, c := range []struct {
		what       string
		otherHears bool
		voter      bool
		yieldsTo   *string
		want       int
	}{
		{"the other voter misses it too", false, true, nil, 1},
		{"the other voter still hears it", true, true, nil, 0},
		{"this node has no vote", false, false, nil, 0},
		{"this node's own link loses packets", false, true, new("n1"), 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			cluster := membertest.New(t, "n1", "n2", "n3")
			cluster.Intercept = func(from, to, method string, _ []byte, call func() ([]byte, error)) ([]byte, error) {
				if to == "n1" {
					return nil, errors.New("n1 does not answer")
				}
				return call()
			}
			member.ServeInline(cluster.Member("n3"), rpcHearing, func(_ context.Context, _ string, _ []byte) (hearingReply, error) {
				if c.otherHears {
					return hearingReply{Leader: "n1", SilentMS: 1}, nil
				}
				return hearingReply{}, nil
			})
			hurries := 0
			m := New(cluster.Member("n2"), Needs{Log: fakeLog{voter: c.voter, hurries: &hurries}})
			m.Shared.YieldsTo.Store(c.yieldsTo)
			cluster.Cut("n1", true)
			for range 100 {
				cluster.Loop("n2", func() { m.Follow(m.Now()) })
				time.Sleep(10 * time.Millisecond)
				synctest.Wait()
			}
			if hurries != c.want {
				t.Errorf("%s: %d elections hurried, want %d", c.what, hurries, c.want)
			}
		})
	}
}

// Of two nodes, the clean one took the lead from the holder whenever a few heartbeats were lost.
func TestNoEarlyElectionAcrossBadLinkBesideRepository(t *testing.T) {
	for _, volume := range []bool{false, true} {
		cluster := membertest.New(t, "n1", "n2")
		cluster.Volume = volume
		cluster.Show(&state.State{Concerns: concern.Board{{Node: "n1", Concern: concern.Of(problem.LinkLossy.About("net1"))}}})
		if h := New(cluster.Member("n2"), Needs{}); h.acrossBadLink("n1") != volume || h.acrossBadLink("n3") {
			t.Errorf("a repository votes: %v; the election waits: %v", volume, !volume)
		}
	}
}

func TestEarlyElectionBesideRepositoryWaitsForSlowHeartbeats(t *testing.T) {
	for _, volume := range []bool{false, true} {
		cluster := membertest.New(t, "n1", "n2")
		cluster.Volume, cluster.RoundTrip = volume, time.Second
		if h := New(cluster.Member("n2"), Needs{}); h.acrossSlowLink("n1", time.Second) != volume || h.acrossSlowLink("n1", 3*time.Second) {
			t.Errorf("a repository votes: %v; the election waits too long or not at all", volume)
		}
	}
}

type lossyWayTo string

func (w lossyWayTo) ByDatagram(node string) bool { return node == string(w) }

// With loss on all nodes no link is blamed, and both followers can miss a few heartbeats at once.
func TestNoEarlyElectionAcrossLossyWay(t *testing.T) {
	h := New(membertest.New(t, "n1", "n2", "n3").Member("n2"), Needs{Links: lossyWayTo("n1")})
	if !h.acrossBadLink("n1") || h.acrossBadLink("n3") {
		t.Error("only the silence of n1 is explained")
	}
}

// fakeLog counts the elections that are started early.
type fakeLog struct {
	voter   bool
	hurries *int
}

func (l fakeLog) Holds() voting.Holds                    { return voting.NoVote.If(!l.voter) }
func (l fakeLog) Stand(voting.Occasion) error            { *l.hurries++; return nil }
func (fakeLog) Followers() map[string]consensus.Follower { return nil }
