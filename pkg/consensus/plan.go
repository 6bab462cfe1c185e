package consensus

import (
	"cmp"
	"fmt"
	"slices"
)

// A Member is one node of the cluster as PlanVoters sees it.
type Member struct {
	ID       string
	Voter    bool // votes in the latest configuration
	Alive    bool // heard from recently; a voter that is neither Alive nor Dead keeps its vote
	Dead     bool // proven dead; silence alone is never proof
	CaughtUp bool // has the log up to the leader's commit, or nearly
	Leader   bool // never demoted
	Rank     int  // lower ranks vote first; ties by id
	// Repository marks the repository voter; there is at most one. It counts as alive if it answers, and never counts
	// as dead.
	Repository bool
}

// VoterOp is what is to be done to one member's vote.
type VoterOp string

// The operations.
const (
	Promote VoterOp = "promote" // AddVoter
	Demote  VoterOp = "demote"
)

// A VoterChange is one step of a plan. Steps are applied in order, back to back; a caller that is interrupted, or has
// time, plans again after each.
type VoterChange struct {
	Op     VoterOp
	ID     string
	Reason string // one sentence
}

// PlanVoters returns the changes needed to the set of voters. members are the servers in the configuration, voting or
// not; no others can get a vote. nodes is the number of nodes in the cluster definition, because a rejoining node is
// briefly absent from the configuration without making the cluster smaller.
//
// A single node votes alone; three or four nodes have three voters; five or more have five. The number is odd so that
// every vote is useful. A voter proven dead passes its vote to a live member that has caught up. Without such a member
// it keeps the vote, because an acknowledged command must be on two nodes: the voters never shrink to two. If two of
// five are dead and nobody can replace them, three remain. Growth passes through an even number only when both
// newcomers have caught up.
//
// The repository voter votes while exactly two live nodes do: in a two-node cluster, and in place of a dead voter when
// only two nodes of a larger cluster are left. It gives up its vote when a third node votes again. Being unreachable
// changes nothing, because losing the volume must not cost a vote that the next failure needs. Without it, two nodes
// have one vote.
func PlanVoters(members []Member, nodes int) []VoterChange {
	p := &votePlan{nodes: nodes}
	for _, m := range members {
		if m.Repository {
			p.repo = &m
		} else {
			p.members = append(p.members, m)
		}
	}
	slices.SortFunc(p.members, func(a, b Member) int { return cmp.Or(cmp.Compare(a.Rank, b.Rank), cmp.Compare(a.ID, b.ID)) })
	p.nodes = max(p.nodes, len(p.members))
	p.replaceDead()
	p.shrink()
	p.grow()
	if p.repo != nil {
		p.repository()
	}
	return p.changes
}

type votePlan struct {
	members []Member // the nodes
	nodes   int      // expected number of nodes
	repo    *Member  // the repository voter, if there is one
	changes []VoterChange
}

// target returns the desired number of voters for that many members.
func target(members int) int {
	switch {
	case members >= 5:
		return 5
	case members >= 3:
		return 3
	}
	return 1
}

func (p *votePlan) count(f func(*Member) bool) int {
	n := 0
	for i := range p.members {
		if f(&p.members[i]) {
			n++
		}
	}
	return n
}

func isVoter(m *Member) bool   { return m.Voter }
func deadVoter(m *Member) bool { return m.Voter && m.Dead }
func fit(m *Member) bool       { return !m.Voter && m.Alive && !m.Dead && m.CaughtUp }

// first returns the best member that matches f; last returns the worst.
func (p *votePlan) first(f func(*Member) bool) *Member {
	for i := range p.members {
		if f(&p.members[i]) {
			return &p.members[i]
		}
	}
	return nil
}

func (p *votePlan) last(f func(*Member) bool) *Member {
	for i := len(p.members) - 1; i >= 0; i-- {
		if f(&p.members[i]) {
			return &p.members[i]
		}
	}
	return nil
}

func (p *votePlan) promote(m *Member, format string, args ...any) {
	m.Voter = true
	p.changes = append(p.changes, VoterChange{Promote, m.ID, fmt.Sprintf(format, args...)})
}

func (p *votePlan) demote(m *Member, format string, args ...any) {
	m.Voter = false
	p.changes = append(p.changes, VoterChange{Demote, m.ID, fmt.Sprintf(format, args...)})
}

// replaceDead moves votes from dead to live members. It promotes before it demotes, so the number of voters never
// drops.
func (p *votePlan) replaceDead() {
	for p.count(isVoter) > 1 {
		dead, successor := p.last(deadVoter), p.first(fit)
		if dead == nil || successor == nil {
			return
		}
		p.promote(successor, "%s takes the vote of %s, which is dead", successor.ID, dead.ID)
		if p.count(isVoter) > 3 {
			p.demote(dead, "%s is dead, so %s votes in its place", dead.ID, successor.ID)
		}
	}
}

// shrink demotes voters when there are too many for the number of members, or of live members.
func (p *votePlan) shrink() {
	want := target(p.nodes)
	for p.count(isVoter) > max(want, 3) {
		p.demote(p.idlest(), "%d of %d nodes vote", want, p.nodes)
	}
	// Five voters with two dead tolerate no further loss; the remaining three alone tolerate one.
	for p.count(isVoter) > 3 && p.count(deadVoter) >= 2 {
		m := p.idlest()
		p.demote(m, "%s is dead and no other node can take its vote; three votes survive one more loss", m.ID)
	}
	if p.count(isVoter) == 4 && (want < 5 || p.first(fit) == nil) {
		p.demote(p.idlest(), "four votes survive no more losses than three")
	}
}

// idlest returns the least useful voter: a dead one, else a silent one, else the last by rank. It never returns the
// leader.
func (p *votePlan) idlest() *Member {
	for _, f := range []func(*Member) bool{
		deadVoter,
		func(m *Member) bool { return m.Voter && !m.Alive && !m.Leader },
		func(m *Member) bool { return m.Voter && !m.Leader },
	} {
		if m := p.last(f); m != nil {
			return m
		}
	}
	return nil
}

// grow adds voters until the target number is reached, going from one odd number to the next.
func (p *votePlan) grow() {
	want := target(p.nodes)
	for {
		have := p.count(isVoter)
		step := 2 - 1 + have%2 // an odd number grows by two, an even one by one
		if have == 0 || have+step > want || p.count(fit) < step || p.count(deadVoter) > 0 {
			return
		}
		for range step {
			m := p.first(fit)
			p.promote(m, "%s has caught up; %d of %d nodes vote", m.ID, want, p.nodes)
		}
	}
}

// repository promotes or demotes the repository voter, depending on how many live nodes vote.
func (p *votePlan) repository() {
	r := p.repo
	living := p.count(func(m *Member) bool { return m.Voter && !m.Dead })
	switch {
	case living >= 3 && r.Voter:
		p.demote(r, "three nodes vote")
	case living == 1 && p.nodes == 1 && r.Voter:
		p.demote(r, "only one node is left in the cluster, so it votes alone")
	case living == 1 && p.count(deadVoter) == 0 && (r.Voter || fit(r)) && p.first(fit) != nil:
		m := p.first(fit)
		p.promote(m, "%s and the repository voter have caught up; two nodes and the repository vote", m.ID)
		if !r.Voter {
			p.promote(r, "two nodes and the repository vote")
		}
	case living == 2 && !r.Voter && fit(r):
		p.promote(r, "two living nodes and the repository vote")
	}
	// A dead node's vote is useless once the repository votes.
	living = p.count(func(m *Member) bool { return m.Voter && !m.Dead })
	for r.Voter && living == 2 && p.count(isVoter) > 2 {
		m := p.last(deadVoter)
		p.demote(m, "%s is dead, so the repository votes in its place", m.ID)
	}
}
