package voting

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// inSites makes members in up to three sites. The first leads, and the last may be a witness.
func inSites(rng *rand.Rand, troubled bool) []Member {
	members := make([]Member, 3+rng.IntN(6))
	for i := range members {
		m := Member{ID: fmt.Sprint(i), Rank: i, Site: fmt.Sprint(rng.IntN(2)), Voter: i == 0 || i < 5 && rng.IntN(2) == 0, Leader: i == 0}
		if i == len(members)-1 {
			m.Witness, m.Voter, m.Site = true, false, "third"
		}
		m.Dead = troubled && i > 0 && rng.IntN(5) == 0
		m.Alive = !m.Dead && (!troubled || i == 0 || rng.IntN(5) > 0)
		m.CaughtUp = m.Alive
		members[i] = m
	}
	return members
}

// carryOut makes the planned changes until none is left.
func carryOut(t *testing.T, members []Member) {
	t.Helper()
	start := slices.Clone(members)
	for range 3 {
		plan := PlanVoters(members, len(members)-1)
		if len(plan) == 0 {
			return
		}
		for _, c := range plan {
			m := &members[slices.IndexFunc(members, func(m Member) bool { return m.ID == c.ID })]
			if c.Op == Promote && (m.Voter || !m.CaughtUp) || c.Op == Demote && (!m.Voter || m.Leader) {
				t.Fatalf("%+v is not allowed for %+v", c, start)
			}
			m.Voter = c.Op == Promote
		}
	}
	t.Fatalf("the votes do not come to rest: %+v", start)
}

// With a node in each room and a witness in a third place, a majority outlives each site, wherever the votes were.
func TestNoSiteKeepsAMajority(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 6))
	for range 5000 {
		members := inSites(rng, false)
		members[0].Site, members[1].Site = "0", "1"
		carryOut(t, members)
		votes, all := map[string]int{}, 0
		for _, m := range members {
			if m.Voter {
				votes[m.Site]++
				all++
			}
		}
		if all != 3 && all != 5 || 2*max(votes["0"], votes["1"]) > all {
			t.Fatalf("votes %v in %+v", votes, members)
		}
	}
}

func TestVotesInSitesComeToRestAmidFailures(t *testing.T) {
	rng := rand.New(rand.NewPCG(7, 8))
	for range 20000 {
		carryOut(t, inSites(rng, true))
	}
}
