package sim

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/voting"
	"github.com/holdfast-ha/holdfast/pkg/model/era"
)

// This file models the rules that withhold votes (pkg/quorum/consensus ballot.go). The standing of a process is the product's
// era.Voter, and whether it stands for election is the product's voting.Stand.

const admittedVotes, otherVotes = 100 * time.Millisecond, 30 * time.Millisecond

// holds models Node.Holds. Links here lose single messages only for moments, so no node is blamed for that. But any node may
// believe so, and then yields for a while.
func (s *server) holds() voting.Holds {
	return voting.NoVote.If(!s.votesHere()) | voting.Leads.If(s.role == leading) | voting.HasLeader.If(s.leader != "" && s.leader != s.a.name) |
		voting.StoreBusy.If(s.hung) | voting.Witness.If(s.a.n.witness) | voting.NodesFirst.If(!s.mayStand()) |
		voting.HasHeir.If(s.heirAsked != 0 && s.now().Sub(s.heirAsked) < s.a.params.RaftElection) |
		(voting.Yields | voting.LinkExplains).If(!s.w.opt.Quiet && !s.w.calm && s.w.chance(0.05))
}

// stand begins an election if the product's rule says so, and reports whether it does.
func (s *server) stand(o voting.Occasion) bool {
	step, _ := voting.Stand(o, s.holds())
	if step == voting.StandNow {
		s.leader = ""
	}
	if step != voting.Wait {
		s.campaign(step == voting.AskFirst)
	}
	return step != voting.Wait
}

// lags reports whether a log that ends there is behind that of a member which still answers.
func (s *server) lags(end era.Position) bool { return end.Before(s.a.ahead()) }

func (s *server) mayVote(other string, term uint64, end era.Position) bool {
	return s.w.bug.lacks(BugAnyVote) || s.isHost(other) || s.voter.MayVote(term, end)
}

// screenVote answers a request for a vote that raft must not grant, and reports whether it did.
func (s *server) screenVote(from *agent, pre bool, term uint64, end era.Position, answer func(term uint64)) bool {
	switch {
	case s.parted != 0, s.lags(end):
		answer(0)
	case pre, s.mayVote(from.name, term, end):
		return false
	case term < s.top, end.Before(s.disk.end()):
		answer(s.top)
	default:
		s.w.post(s.a.p, admittedVotes, "vote", func() { answer(s.nextEra(term) - 1) })
	}
	return true
}

// mayAsk reports whether this server's own vote may count with that of the other (transport.RequestVote).
func (s *server) mayAsk(other string, term uint64) bool {
	switch end := s.disk.end(); {
	case s.parted != 0, s.lags(end):
		return false
	case s.mayVote(other, term, end):
		return true
	}
	wait := s.w.soon()
	if s.a.n == s.w.volume { // its host's vote may be enough
		wait = admittedVotes
	}
	s.w.post(s.a.p, wait, "open era", func() { s.openEra(term) })
	return false
}

func (s *server) nextEra(term uint64) uint64 {
	if s.w.bug.is(BugFixedEra) {
		return era.Next(term, 0)
	}
	return era.NextAt(term, s.w.wall(s.a.n), s.w.r.Uint64())
}

// openEra stands for election in a new era, if this server is still in the term and follows nobody.
func (s *server) openEra(term uint64) {
	s.unlessHung(func() {
		if step, _ := voting.Stand(voting.EraNeeded, s.holds()|voting.HasLeader.If(s.disk.term != term)); step == voting.Wait {
			return
		}
		next := s.nextEra(term)
		s.w.note("opens an era", s.a.name, "term %d", next)
		s.setTerm(next - 1)
		s.asked = next
		s.campaign(false)
	})
}
