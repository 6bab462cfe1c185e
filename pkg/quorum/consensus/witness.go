package consensus

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/core/voting"
	"github.com/holdfast-ha/holdfast/pkg/model/era"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A witness is an ordinary server with a store of its own, but its leadership is of no use: it delivers no Lead, so
// nothing is proposed, confirmed or granted in its terms. It must still be able to win, because it may be the only
// server left that has the newest committed entry. So it stands only when it has to, and then passes the lead on. This
// changes when elections begin, and none of their rules.

// A bystander knows whether a witness or the repository voter must still leave elections to the nodes. Otherwise it would compete with the
// nodes, and on a machine that pauses, the timers of a node and of its own repository voter are always due together.
//
// Longer timeouts would not do: a follower refuses all pre-votes until its own timeout has made it forget its leader.
type bystander struct {
	node *Node

	mu      sync.Mutex
	refused time.Time     // when a candidate last had a shorter log
	waited  time.Duration // without a leader or a candidate that could win
	counted time.Time     // up to when
}

const (
	// standAfter is how many election timeouts a bystander leaves to the others. After that it stands even if nobody has
	// asked for its vote, because a node that lacks the entry which made it a voter never does.
	standAfter = 4
	// otherVotes is how long a refused candidate gets to win with other votes.
	otherVotes = 30 * time.Millisecond
)

// due reports whether the others have failed to elect a leader. This server last heard one, or gave its vote, at contact.
func (b *bystander) due(now, contact time.Time, timeout time.Duration) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if contact.After(b.counted) {
		b.waited, b.counted = 0, contact
	}
	gap := now.Sub(b.counted)
	if gap > 3*timeout { // raft's timers are never that late unless this process has stood still
		gap = timeout / 2
	}
	b.waited, b.counted = b.waited+gap, now
	return b.refused.After(contact) || b.waited >= standAfter*timeout
}

// asked notes a candidate, and stands in its place if raft will refuse it for its shorter log.
func (b *bystander) asked(rpc raft.RPC) {
	n := b.node
	switch q := rpc.Command.(type) {
	case *raft.RequestPreVoteRequest:
		n.spawn(func() {
			if !b.lacksEntries(q.LastLogIndex, q.LastLogTerm) || n.gate == nil {
				return
			}
			r, byHost := n.raft.Load(), n.cfg.IsHost(string(q.ID))
			switch term := r.CurrentTerm(); {
			case byHost && era.Of(q.Term-1) == era.Of(term): // after a move of the voter, all leases wait for this election
				n.standSoon(voting.CandidateLags, term, max(term, q.Term-1)) // the host may have voted in the terms between
			case byHost, r.State() == raft.Candidate: // its own timeout has passed, so the node need not wait for another
				n.standSoon(voting.CandidateLags, term, term)
			}
		})
	case *raft.RequestVoteRequest:
		n.spawn(func() {
			if b.lacksEntries(q.LastLogIndex, q.LastLogTerm) && sleep.For(n.ctx, otherVotes) == nil && n.stand(voting.CandidateFailed, q.Term, q.Term) == nil {
				n.log.Info("this server has more of the log than the candidate; standing for election to pass it on")
			}
		})
	}
}

// lacksEntries reports and remembers whether a log that ends with this entry is behind this server's. It reads the store.
func (b *bystander) lacksEntries(index, term uint64) bool {
	if b.node.raft.Load() == nil {
		return false
	}
	ownIndex, ownTerm, err := b.node.LastEntry()
	if err != nil {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if term > ownTerm || term == ownTerm && index >= ownIndex {
		b.waited, b.counted = 0, time.Now()
		return false
	}
	b.refused = time.Now()
	return true
}

// RequestPreVote asks a voter whether it would vote for this server. One that is held back takes no for an answer
// without asking.
func (t *transport) RequestPreVote(id raft.ServerID, to raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if step, _ := voting.Stand(voting.Timeout, t.holds()); step == voting.Wait {
		*resp = raft.RequestPreVoteResponse{Term: req.Term}
		return nil
	}
	err := canvass(t, string(id), resp, func(r *raft.RequestPreVoteResponse) error {
		return exchange(t, id, message{PreVote: req}, r, func() error { return t.NetworkTransport.RequestPreVote(id, to, req, r) })
	})
	// A server that may not stand asks all the same, because that tells a witness with a longer log to stand.
	resp.Granted = resp.Granted && !t.node.barred(req.LastLogTerm, req.LastLogIndex)
	return err
}

// passLeadOn transfers a witness's leadership to a node, once that has the whole log. Unlike the repository voter, a
// witness does not give up: no other host could take its place, and the node may need a long time for a snapshot.
func (n *Node) passLeadOn(ctx context.Context) {
	n.log.Info("this witness leads; handing the leadership to a node")
	for {
		if to, able := n.successor(); to != "" {
			attempt, cancel := context.WithTimeout(ctx, n.cfg.allow(n.cfg.Params.RaftElection, 2, to))
			err := n.TransferLeadership(attempt, to)
			cancel()
			if err != nil && ctx.Err() == nil {
				n.log.Debug("hand the leadership over", "to", to, "error", err)
				// If this store stalls, or entries do not get through, the heartbeats still keep the nodes from
				// electing one of their own.
				if able >= majority(voters(n.Configuration())) {
					n.trans.askToStand(to)
				}
			}
		}
		if sleep.For(ctx, handOverPause) != nil {
			return
		}
	}
}
