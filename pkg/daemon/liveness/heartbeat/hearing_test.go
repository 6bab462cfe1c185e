package heartbeat

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

// Whichever node was the leader, the remaining voters stand for election one at a time, the first without delay.
func TestStagger(t *testing.T) {
	servers := []consensus.Server{{ID: "a-1", Voter: true}, {ID: "b-1", Voter: true}, {ID: "c-1", Voter: true},
		{ID: "d-1"}}
	for leader, want := range map[string]map[string]time.Duration{
		"a": {"b": 60 * time.Millisecond, "c": 180 * time.Millisecond},
		"b": {"a": 60 * time.Millisecond, "c": 180 * time.Millisecond},
		"c": {"a": 60 * time.Millisecond, "b": 180 * time.Millisecond},
	} {
		for own, w := range want {
			if got := stagger(servers, leader, own); got != w {
				t.Errorf("%s led: %s waits %v, want %v", leader, own, got, w)
			}
		}
	}
}

// Enough other voters for an election must have lost the leader. A repository voter counts without being asked.
func TestJudges(t *testing.T) {
	const repo = member.RepositoryPrefix + "12345678-1234-1234-1234-123456789012"
	s := func(ids ...string) (out []consensus.Server) {
		for _, id := range ids {
			out = append(out, consensus.Server{ID: id, Voter: true})
		}
		return append(out, consensus.Server{ID: "z-1"})
	}
	for _, c := range []struct {
		servers []consensus.Server
		ask     []string
		need    int
	}{
		{s("a-1", "b-1", "c-1"), []string{"c"}, 1},
		{s("a-1", "b-1", "c-1", "d-1", "e-1"), []string{"c", "d", "e"}, 2},
		{s("a-1", "b-1", repo), nil, 0},
		{s("a-1", "b-1", "c-1", "d-1", repo), []string{"c", "d"}, 1},
		{s("a-1", "b-1"), nil, 1}, // cannot win: the leader's vote is needed
	} {
		ask, need := judges(c.servers, "a", "b")
		if !slices.Equal(ask, c.ask) || need != c.need {
			t.Errorf("%v: asks %v and needs %d, want %v and %d", c.servers, ask, need, c.ask, c.need)
		}
	}
}

// A voter vouches for the leader if it had a recent heartbeat, but not if it missed one or has no leader.
func TestStillHeard(t *testing.T) {
	for _, profile := range lease.Profiles() {
		p, err := lease.Profile(profile)
		if err != nil {
			t.Fatal(err)
		}
		beat := p.RaftHeartbeat * 9 / 25 // consensus.beatInterval
		for _, c := range []struct {
			r    hearingReply
			want bool
		}{
			{hearingReply{Leader: "a", SilentMS: (beat * 3 / 2).Milliseconds()}, true},
			{hearingReply{Leader: "a", SilentMS: (HurryAfter(p) * 9 / 10).Milliseconds()}, false},
			{hearingReply{}, false},
		} {
			if got := c.r.stillHeard(p); got != c.want {
				t.Errorf("%s: %+v: %v", profile, c.r, got)
			}
		}
	}
}
