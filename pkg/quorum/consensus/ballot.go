package consensus

import (
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/core/voting"
	"github.com/holdfast-ha/holdfast/pkg/model/era"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// This file applies two rules to every vote, because any store may have been restored from a snapshot. A process that is
// not admitted votes only to open an era (package era). And no server votes or stands with a log that is behind that of
// a member which still answers (Config.Ahead). Both only withhold votes, so raft's own rules hold as before.

// admittedVotes is how long a candidate gets to win with admitted voters, before it is sent to a new era.
const admittedVotes = 100 * time.Millisecond

// barred reports whether no vote here may count for a log that ends there: it is behind that of a member which still
// answers, or this server has parted.
func (n *Node) barred(term, index uint64) bool {
	return n.parted.Load() || era.Position{Term: term, Index: index}.Before(n.cfg.Ahead())
}

// mayVote reports whether this server may vote in a candidate's term. The repository voter is a new process after each
// move, so it counts when its host does: that daemon would have noticed a restored volume.
func (n *Node) mayVote(other string, req *raft.RequestVoteRequest) bool {
	return n.cfg.IsHost(other) || n.terms.mayVote(req.Term, era.Position{Term: req.LastLogTerm, Index: req.LastLogIndex})
}

// screenPreVote answers a pre-vote that raft must not grant, and reports whether it did.
func (n *Node) screenPreVote(rpc raft.RPC, req *raft.RequestPreVoteRequest) bool {
	if !n.barred(req.LastLogTerm, req.LastLogIndex) {
		return false
	}
	rpc.Respond(&raft.RequestPreVoteResponse{RPCHeader: n.header(), Term: req.Term}, nil)
	return true
}

// screenVote answers a request for a vote that raft must not grant, and reports whether it did. A candidate that needs
// a new era is told the term before it.
func (n *Node) screenVote(rpc raft.RPC, req *raft.RequestVoteRequest) bool {
	answer := func(term uint64) { rpc.Respond(&raft.RequestVoteResponse{RPCHeader: n.header(), Term: term}, nil) }
	switch {
	case n.barred(req.LastLogTerm, req.LastLogIndex):
		answer(req.Term)
	case n.mayVote(string(req.ID), req):
		return false
	default:
		n.spawn(func() {
			index, term, err := n.LastEntry()
			own := n.terms.highest()
			switch candidate := (era.Position{Term: req.LastLogTerm, Index: req.LastLogIndex}); {
			case err != nil, req.Term < own, candidate.Before(era.Position{Term: term, Index: index}):
				answer(max(req.Term, own))
			case sleep.For(n.ctx, n.cfg.allow(admittedVotes, 1, string(req.ID))) == nil:
				answer(era.Next(req.Term, rand.Uint64()) - 1)
			}
		})
	}
	return true
}

func (n *Node) header() raft.RPCHeader {
	self := []byte(n.cfg.ID)
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: self, Addr: self}
}

// RequestVote asks for a vote, if this server's own may count.
func (t *transport) RequestVote(id raft.ServerID, to raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	n := t.node
	if n == nil {
		return t.NetworkTransport.RequestVote(id, to, req, resp)
	}
	*resp = raft.RequestVoteResponse{Term: req.Term}
	switch {
	case n.barred(req.LastLogTerm, req.LastLogIndex):
		return nil
	case !n.mayVote(string(id), req):
		if n.gate == nil || sleep.For(n.ctx, admittedVotes) == nil { // its host's vote may be enough
			n.openEra(req.Term)
		}
		return nil
	}
	err := canvass(t, string(id), resp, func(r *raft.RequestVoteResponse) error {
		return exchange(t, id, message{Vote: req}, r, func() error { return t.NetworkTransport.RequestVote(id, to, req, r) })
	})
	if err == nil && resp.Term > req.Term && era.Opens(resp.Term+1) && n.raft.Load().State() == raft.Candidate {
		resp.Term = req.Term
		n.openEra(req.Term)
	}
	return err
}

// openEra stands for election in a new era, if this server is still in the term and follows nobody.
func (n *Node) openEra(term uint64) {
	if r := n.raft.Load(); r == nil || r.CurrentTerm() != term || n.leftTerm.Swap(term+1) == term+1 {
		return
	}
	next := era.NextAt(term, n.cfg.EraClock(), rand.Uint64())
	n.spawn(func() {
		if n.stand(voting.EraNeeded, term, next-1) == nil {
			n.log.Info("the voters that were there before are no majority; standing for election in a new era", "term", next)
		}
	})
}

// raiseTerm makes this server a follower in a later term, without a vote. Raft has no call for that. It takes the term
// of any candidate, and refuses this one for its empty log.
func (t *transport) raiseTerm(term uint64) bool {
	req := &raft.RequestVoteRequest{ProtocolVersion: raft.ProtocolVersionMax, Term: term, LeadershipTransfer: true}
	return t.put(raft.RPC{Command: req, RespChan: make(chan raft.RPCResponse, 1)}, nil)
}

// followEra takes the term of a follower that has answered from a later era. Raft only steps down for such an answer.
// With a nearer voter it would then win and lose each of the billions of terms in between.
func (t *transport) followEra(own, answered uint64) {
	if t.node != nil && era.Of(answered) > era.Of(own) {
		go t.raiseTerm(answered) // it ends with the transport
	}
}

// standAlone opens an era for a sole voter, which asks nobody for a vote.
func (n *Node) standAlone() {
	r := n.raft.Load()
	if all := voters(n.Configuration()); len(all) == 1 && all[0] == n.cfg.ID && !n.terms.mayVote(r.CurrentTerm()+1, era.Position{}) {
		n.openEra(r.CurrentTerm())
	}
}
