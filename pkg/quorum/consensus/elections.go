package consensus

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/core/voting"
)

// Every election begins here, if voting.Stand agrees. This file changes when elections begin and how long they may take,
// and none of their rules. So it cannot give a term two leaders.

// hurryTimeout is how long raft may take to accept the order to stand.
const hurryTimeout = 250 * time.Millisecond

// Holds returns what this server knows against an election. It does not block.
func (n *Node) Holds() voting.Holds {
	r := n.raft.Load()
	if r == nil {
		return voting.NoVote
	}
	leader, _ := n.Leader()
	// An heir's first answer ends this lead before its term arrives, which looks like the end of a pause.
	asked := n.trans.heirAsked.Load()
	return voting.NoVote.If(!n.Voter()) | voting.Leads.If(r.State() == raft.Leader) | voting.HasLeader.If(leader != "" && leader != n.cfg.ID) |
		voting.StoreBusy.If(n.guard.open.Longest() >= hurryTimeout) | voting.Witness.If(n.cfg.Witness) |
		voting.NodesFirst.If(n.bystander != nil && !n.bystander.due(time.Now(), r.LastContact(), r.ReloadableConfig().ElectionTimeout)) |
		voting.Yields.If(n.cfg.HoldsBack != nil && n.cfg.HoldsBack()) | voting.HasHeir.If(asked != nil && time.Since(*asked) < n.cfg.Params.RaftElection)
}

// Stand starts an election without waiting for raft's timer (attack C5), or says what holds it back. It is safe at any time.
func (n *Node) Stand(o voting.Occasion) error {
	term := n.raft.Load().CurrentTerm()
	return n.stand(o, term, term)
}

// stand is like Stand for an occasion in a term. It skips the terms up to past.
func (n *Node) stand(o voting.Occasion, term, past uint64) error {
	decide := func() (voting.Step, voting.Holds) {
		return voting.Stand(o, n.Holds()|voting.HasLeader.If(n.raft.Load().CurrentTerm() != term))
	}
	step, why := decide()
	if step == voting.AskFirst {
		if !n.wouldWin(past + 1) {
			return errors.New("stand for election: no majority would vote for this server")
		}
		step, why = decide()
	}
	switch {
	case step == voting.Wait:
		return fmt.Errorf("stand for election: %v", why)
	case past == term:
		return n.trans.hurry(hurryTimeout)
	case !n.trans.raiseTerm(past):
		return ErrClosed
	}
	return n.trans.hurry(enqueueTimeout) // raft writes the term first
}

// standSoon is like stand, in the background. If it fails, raft's own timer is left.
func (n *Node) standSoon(o voting.Occasion, term, past uint64) {
	n.spawn(func() {
		if err := n.stand(o, term, past); err != nil {
			n.log.Debug("no early election", "occasion", o, "error", err)
		}
	})
}

// wouldWin runs a pre-vote for the term.
func (n *Node) wouldWin(term uint64) bool {
	lastIndex, lastTerm, err := n.LastEntry()
	if err != nil {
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
			req := raft.RequestPreVoteRequest{ProtocolVersion: raft.ProtocolVersionMax, ID: self, Addr: self,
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
