package consensus

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/era"
)

// A machine that gets little processor time must still elect a leader before its lease ends. This file changes when
// elections begin and how long they may take, and none of their rules. So it cannot give a term two leaders.

// standIfElectable stands for election at once if a majority would vote for this server. Raft asks the same question,
// but only when its timer is due, and a starved machine may be standing still again by then. A voter that follows
// another leader says no, so nobody is deposed.
func (n *Node) standIfElectable() { standPast(n, 0) }

// standPast is like standIfElectable, and skips the terms up to one in which a voter has voted already.
func standPast(n *Node, spent uint64) {
	term := n.raft.Load().CurrentTerm()
	if era.Of(spent) != era.Of(term) { // ballot.go decides about eras
		spent = term
	}
	if !n.wouldWin(max(term, spent) + 1) {
		return
	}
	if leader, now := n.Leader(); leader != "" || now != term || spent > term && !n.trans.raiseTerm(spent) {
		return
	}
	if err := n.Hurry(); err != nil {
		n.log.Debug("hurry the election", "error", err)
	}
}

// wouldWin runs a pre-vote for the term.
func (n *Node) wouldWin(term uint64) bool {
	lastIndex, lastTerm, err := n.LastEntry()
	if err != nil || !n.Voter() {
		return false
	}
	ctx, cancel := context.WithTimeout(n.ctx, n.cfg.Params.RaftElection) // then raft's own timer takes over
	defer cancel()
	self, all := []byte(n.cfg.ID), voters(n.Configuration())
	granted := make(chan bool, len(all))
	for _, id := range all {
		if id == n.cfg.ID {
			granted <- true
			continue
		}
		go func() { // like raft's own requests, it ends with the transport or with its timeout
			req := raft.RequestPreVoteRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: self, Addr: self},
				Term: term, LastLogIndex: lastIndex, LastLogTerm: lastTerm}
			var resp raft.RequestPreVoteResponse
			granted <- n.trans.RequestPreVote(raft.ServerID(id), raft.ServerAddress(id), &req, &resp) == nil && resp.Granted
		}()
	}
	missing := majority(all)
	for range all {
		select {
		case yes := <-granted:
			if yes {
				missing--
			}
		case <-ctx.Done():
			return false
		}
		if missing == 0 {
			return true
		}
	}
	return false
}

// quickTerms is how many terms may pass without a leader before elections get more time. A takeover can need them: for
// an early election while the repository voter moves, and for a split vote.
const quickTerms = 2

// A backoff gives elections more time while one term after another ends without a leader. The voters then reach each
// other, or no pre-vote would pass, but are too slow. It acts as a longer round trip, which all limits already follow.
type backoff struct {
	trip atomic.Int64 // a time.Duration

	// Only watchLeadership uses these:
	term   uint64
	since  time.Time // when the term was first seen
	failed int
}

// lengthen returns the round trips with the backoff.
func (b *backoff) lengthen(measured func(string) time.Duration) func(string) time.Duration {
	return func(id string) time.Duration { return max(measured(id), time.Duration(b.trip.Load())) }
}

// observe notes how elections have gone since the last call.
func (b *backoff) observe(n *Node) {
	r := n.raft.Load()
	_, leader := r.LeaderWithID()
	switch term := r.CurrentTerm(); {
	case leader == "" && term != b.term:
		b.term, b.since = term, time.Now()
		if b.failed++; b.failed > quickTerms {
			longer := max(n.cfg.Params.RaftElection/2, 2*time.Duration(b.trip.Load()))
			b.trip.Store(int64(min(longer, n.cfg.Limits().RoundTrip/4))) // a lease still outlasts several attempts
		}
	case leader != "" || time.Since(b.since) > 2*standAfter*r.ReloadableConfig().ElectionTimeout: // or a cut prevents elections
		b.term, b.failed = term, 0
		b.trip.Store(0)
	}
}
