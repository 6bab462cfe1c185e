package voting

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
	// Repository marks the repository voter; there is at most one. It counts as alive if it answers, and as dead if it
	// has not for a long time. Even then it loses its vote only to a witness.
	Repository bool
	Witness    bool   // votes, but can neither lead nor hold groups
	Site       string // empty if it is in none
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
// not; no others can get a vote. nodes is the number of nodes in the cluster definition, without the witnesses,
// because a rejoining node is briefly absent from the configuration without making the cluster smaller.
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
//
// A witness takes the same part where there is no repository, or while that is dead. With four or more nodes, one witness
// also counts as the last of them. Witnesses and the repository together never have a majority, because neither could lead:
// so a single node votes alone, and a dead node of a pair keeps its vote.
//
// With sites, all this applies only while the votes cannot be spread over them; see spread.
func PlanVoters(members []Member, nodes int) []VoterChange {
	members = slices.SortedFunc(slices.Values(members), func(a, b Member) int { return cmp.Or(cmp.Compare(a.Rank, b.Rank), cmp.Compare(a.ID, b.ID)) })
	if changes, ok := spread(members); ok {
		return changes
	}
	p := &votePlan{}
	var repo, witnesses []Member
	for _, m := range members {
		switch {
		case m.Repository:
			repo = append(repo, m)
		case m.Witness:
			witnesses = append(witnesses, m)
		default:
			p.members = append(p.members, m)
		}
	}
	p.nodes = max(nodes, len(p.members))
	if p.nodes >= 4 && !slices.ContainsFunc(repo, func(m Member) bool { return m.Voter }) {
		p.countAsNode(witnesses)
		witnesses = nil
	}
	p.replaceDead()
	p.shrink()
	p.grow()
	if third := p.thirdVote(append(repo, witnesses...)); third != nil {
		p.breakTie(third)
	}
	return p.changes
}

type votePlan struct {
	members []Member // the nodes, then the witnesses that count as nodes
	nodes   int      // expected number of nodes
	changes []VoterChange
}

// countAsNode adds the witness that votes to the nodes and, if there is no living one, the first that could.
func (p *votePlan) countAsNode(witnesses []Member) {
	if len(witnesses) > 0 {
		p.nodes++
	}
	holder, next := p.soleVoter(witnesses)
	if holder != nil {
		p.members = append(p.members, *holder)
	}
	if next != nil && (holder == nil || holder.Dead) {
		p.members = append(p.members, *next)
	}
}

// soleVoter leaves a vote to only one of the candidates; an interrupted plan may have left two. It returns that one, and
// the first that could take its place. Either may be nil.
func (p *votePlan) soleVoter(candidates []Member) (holder, next *Member) {
	all := &votePlan{members: candidates}
	holder, next = cmp.Or(all.first(livingVoter), all.first(isVoter)), all.first(fit)
	for i := range candidates {
		if m := &candidates[i]; m.Voter && m != holder {
			p.demote(m, "%s votes in the place of %s", holder.ID, m.ID)
		}
	}
	return holder, next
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

func isVoter(m *Member) bool     { return m.Voter }
func livingVoter(m *Member) bool { return m.Voter && !m.Dead }
func fitNode(m *Member) bool     { return fit(m) && !m.Witness }
func deadVoter(m *Member) bool   { return m.Voter && m.Dead }
func fit(m *Member) bool         { return !m.Voter && m.Alive && !m.Dead && m.CaughtUp }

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

// thirdVote picks the candidate that breaks the tie between two nodes, and takes the vote from the others. It returns
// nil if none can.
//
// The repository comes first, because it also works when all networks fail. A vote moves only while both nodes are
// alive, because the four voters in between need three of them.
func (p *votePlan) thirdVote(candidates []Member) *Member {
	holder, next := p.soleVoter(candidates)
	if holder == nil {
		return next
	}
	pair := p.count(isVoter) == 2 && p.count(func(m *Member) bool { return livingVoter(m) && m.Alive }) == 2
	if pair && next != nil && (holder.Dead || next.Repository) {
		p.promote(next, "%s takes the third vote from %s", next.ID, holder.ID)
		p.demote(holder, "%s has the third vote", next.ID)
		return next
	}
	return holder
}

// breakTie promotes or demotes the repository voter or a witness, depending on how many live nodes vote.
func (p *votePlan) breakTie(third *Member) {
	name := "the repository"
	if third.Witness {
		name = "witness " + third.ID
	}
	living := p.count(livingVoter)
	witnessVotes := p.count(func(m *Member) bool { return livingVoter(m) && m.Witness }) > 0
	switch {
	case living >= 3 && third.Voter:
		p.demote(third, "three nodes vote")
	case witnessVotes: // it counts as a node, and has the third vote already
	case living == 1 && p.nodes == 1 && third.Voter:
		p.demote(third, "only one node is left in the cluster, so it votes alone")
	case living == 1 && p.count(deadVoter) == 0 && p.first(fitNode) != nil:
		m := p.first(fitNode)
		p.promote(m, "%s has caught up; two nodes and %s vote", m.ID, name)
		if !third.Voter {
			p.promote(third, "two nodes and %s vote", name)
		}
	case living == 2 && !third.Voter:
		p.promote(third, "two living nodes and %s vote", name)
	}
	// A dead node's vote is useless once there is a third.
	for third.Voter && p.count(livingVoter) == 2 && p.count(isVoter) > 2 {
		m := p.last(deadVoter)
		p.demote(m, "%s is dead, so %s votes in its place", m.ID, name)
	}
}
