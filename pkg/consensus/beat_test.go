package consensus

import (
	"context"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// Lost packets make a way look slow. The pause after a split vote must not then outlast the leases.
func TestElectionAllowsOnlyForTheWaysThatItNeeds(t *testing.T) {
	const slow = 4 * time.Second
	for name, c := range map[string]struct {
		role          raft.RaftState
		hosts, lossy  bool
		backoff, want time.Duration
	}{
		"a slow way":                 {role: raft.Candidate, want: slow},
		"a lossy way":                {role: raft.Candidate, lossy: true, want: callTrip},
		"the voter's host stands":    {role: raft.Candidate, hosts: true},
		"the voter's host has voted": {role: raft.Follower, hosts: true, want: slow},
		"slow machines":              {role: raft.Candidate, hosts: true, lossy: true, backoff: time.Second, want: time.Second},
	} {
		cfg := Config{ID: "n1",
			Hosts:     func(id string) bool { return c.hosts && id == "disk" },
			Lossy:     func(string) bool { return c.lossy },
			RoundTrip: func(id string) time.Duration { return map[string]time.Duration{"n2": slow}[id] },
			Call:      func(context.Context, string, []byte) ([]byte, error) { return nil, ErrClosed },
		}
		if got := cfg.electionTrip([]string{"n1", "n2", "disk"}, c.role, c.backoff); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
