package consensus

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// The pause after a split vote must not outlast the leases.
func TestElectionAllowsOnlyForTheWaysThatItNeeds(t *testing.T) {
	const slow = 4 * time.Second
	for name, c := range map[string]struct {
		role          raft.RaftState
		hosts         bool
		backoff, want time.Duration
	}{
		"a slow way":                 {role: raft.Candidate, want: slow},
		"the voter's host stands":    {role: raft.Candidate, hosts: true},
		"the voter's host has voted": {role: raft.Follower, hosts: true, want: slow},
		"slow machines":              {role: raft.Candidate, hosts: true, backoff: time.Second, want: time.Second},
	} {
		cfg := Config{ID: "n1",
			Hosts:     func(id string) bool { return c.hosts && id == "disk" },
			RoundTrip: func(id string) time.Duration { return map[string]time.Duration{"n2": slow}[id] },
		}
		if got := cfg.electionTrip([]string{"n1", "n2", "disk"}, c.role, c.backoff); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
