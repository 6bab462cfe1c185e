package consensus

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/sleep"
)

// A witness is an ordinary server with a store of its own, but its leadership is of no use: it delivers no Lead, so
// nothing is proposed, confirmed or granted in its terms. It must still be able to win, because it may be the only
// server left that has the newest committed entry. So it stands only when it has to, and then passes the lead on. This
// changes when elections begin, and none of their rules.

// A bystander decides when a witness stands for election.
//
// Longer timeouts would not do: a follower refuses all pre-votes until its own timeout has made it forget its leader.
type bystander struct {
	node    *Node
	began   time.Time
	refused atomic.Pointer[time.Time] // when a candidate last had a shorter log; nil if never
}

const (
	// standAfter is how many election timeouts a witness leaves to the others. After that it stands even if nobody has
	// asked for its vote, because a node that lacks the entry which made it a voter never does.
	standAfter = 4
	// otherVotes is how long a refused candidate gets to win with other votes.
	otherVotes = 30 * time.Millisecond
)

// mayStand reports whether the others have failed to elect a leader.
func (b *bystander) mayStand() bool {
	r := b.node.raft.Load()
	if r == nil {
		return false
	}
	since := r.LastContact()
	if at := b.refused.Load(); at != nil && at.After(since) {
		return true
	}
	if since.IsZero() {
		since = b.began
	}
	return time.Since(since) >= standAfter*r.ReloadableConfig().ElectionTimeout
}

// asked notes a candidate that raft will refuse for its shorter log.
func (b *bystander) asked(rpc raft.RPC) {
	switch q := rpc.Command.(type) {
	case *raft.RequestPreVoteRequest:
		b.node.spawn(func() { b.lacksEntries(q.LastLogIndex, q.LastLogTerm) })
	case *raft.RequestVoteRequest:
		b.node.spawn(func() {
			if b.lacksEntries(q.LastLogIndex, q.LastLogTerm) {
				b.standAfterFailureOf(q.Term)
			}
		})
	}
}

// lacksEntries reports and remembers whether a log that ends with this entry is behind the witness's. It reads the store.
func (b *bystander) lacksEntries(index, term uint64) bool {
	if b.node.raft.Load() == nil {
		return false
	}
	ownIndex, ownTerm, err := b.node.LastEntry()
	if err != nil || term > ownTerm || term == ownTerm && index >= ownIndex {
		return false
	}
	now := time.Now()
	b.refused.Store(&now)
	return true
}

// standAfterFailureOf stands without a pre-vote if the term has no leader. That deposes nobody, because the refused
// candidate has already ended the term before it.
func (b *bystander) standAfterFailureOf(term uint64) {
	n := b.node
	if sleep.For(n.ctx, otherVotes) != nil {
		return
	}
	if leader, now := n.Leader(); leader != "" || now != term {
		return
	}
	n.log.Info("this witness has more of the log than the candidate; standing for election to pass it on")
	if err := n.Hurry(); err != nil {
		n.log.Debug("hurry the election", "error", err)
	}
}

// RequestPreVote asks a voter whether it would vote for this server. A witness that need not stand takes no for an
// answer without asking.
func (t *transport) RequestPreVote(id raft.ServerID, to raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if t.mayStand != nil && !t.mayStand() {
		*resp = raft.RequestPreVoteResponse{Term: req.Term}
		return nil
	}
	return t.NetworkTransport.RequestPreVote(id, to, req, resp)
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
