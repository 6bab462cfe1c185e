package consensus

import (
	"crypto/rand"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/model/era"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A ConfirmRequest asks a voter whether the leader's term is still the newest that the voter has taken part in.
type ConfirmRequest struct {
	ClusterID string `json:"cluster_id"`
	Term      uint64 `json:"term"`
	Leader    string `json:"leader"` // server id
	Round     uint64 `json:"round"`  // echoed in the answer, so that an answer to an earlier round does not count in a later one
	// Probe is sent with Term 0, which confirms nothing. Leader then names the sender, whether or not it is the leader.
	Probe *stallProbe `json:"probe,omitempty"`
	// Eras is always true. Without it, a voter of the last release would admit itself. Admits is for this voter.
	Eras   bool           `json:"eras,omitempty"`
	Admits *era.Admission `json:"admits,omitempty"`
}

// ConfirmReply is a voter's answer. It counts if its cluster, server and round match the request and Term is the
// leader's term.
type ConfirmReply struct {
	ServerID  string `json:"server_id"`
	ClusterID string `json:"cluster_id"`
	Round     uint64 `json:"round"`
	// Term is the higher of the voter's current term and the term of its last vote, or 0 if the voter does not take
	// part. A voter whose store is stalled returns the requester's term if that is newer.
	Term uint64 `json:"term"`
	// Age is an upper bound on how long ago the voter last confirmed a term older than the requester's. It is
	// conservative for a reader with a different clock (lease.Confirmations).
	Age time.Duration `json:"age"`
	// Probe is the answer to a probe.
	Probe *stallResult `json:"probe,omitempty"`
	// Newcomer names the voter's process until it is admitted. Its answer then counts only if it is Hosted: that of a
	// repository voter on the leader's own machine.
	Newcomer string `json:"newcomer,omitempty"`
	Hosted   bool   `json:"hosted,omitempty"`
	// Restored is the result of Config.Restored.
	Restored bool `json:"restored,omitempty"`
}

// terms holds a voter's knowledge of terms under one lock: the highest term that it has taken part in, its
// confirmations, and the lead to end when a newer term is seen.
//
// Raft keeps its current term in memory and its vote on disk, and its heartbeat handler sets the term concurrently with
// the main loop, so a voter may have voted in a newer term than it shows (attack A11). Here the number only grows.
//
// A term is noted after its write completes and before that call returns to raft. Until then raft has sent nothing in
// the term: no vote, vote request or acknowledgement. So a voter that hangs in the write has not yet taken part in the
// new term, and truthfully confirms the old one. A noted term is on disk, so no restart loses it.
type terms struct {
	server, cluster string
	clock           lease.Clock

	mu        sync.Mutex
	top       uint64
	confirmed *lease.Confirmations
	voter     *era.Voter
	lead      *Lead
	closed    bool
}

func newTerms(server, cluster string, clock lease.Clock) *terms {
	return &terms{server: server, cluster: cluster, clock: clock, confirmed: lease.NewConfirmations(clock.Now()),
		voter: era.NewVoter(rand.Text(), false)}
}

// begin says whether the store that has been opened is unused.
func (t *terms) begin(unused bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.voter = era.NewVoter(rand.Text(), unused)
}

// voted records a vote that has been written.
func (t *terms) voted(term uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.voter.Voted(term)
}

func (t *terms) mayVote(term uint64, end era.Position) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.voter.MayVote(term, end)
}

// note records a term that has been written, and ends any lead from an older term.
func (t *terms) note(term uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.top = max(t.top, term)
	t.voter.Entered(term)
	t.endLeadBefore(t.top)
}

// outlived ends a lead from before the given term, in which another server is leader. It does not record the term.
func (t *terms) outlived(term uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.endLeadBefore(term)
}

func (t *terms) endLeadBefore(term uint64) {
	if t.lead != nil && t.lead.Term < term {
		t.lead.cancel(ErrLost)
		t.lead = nil
	}
}

// highest returns the highest term noted.
func (t *terms) highest() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.top
}

// votes records that a configuration in which this server votes was stored. This server does not know what other voters
// confirmed before it joined them, so the record restarts. For a server that already voted, that only makes the record
// younger than necessary.
func (t *terms) votes() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.confirmed.Restart(t.clock.Now())
}

// onConfiguration returns a hook that calls votes before storing any configuration in which the server votes.
func (t *terms) onConfiguration(id string) func(raft.Configuration) {
	return func(c raft.Configuration) {
		if votesIn(c, id) {
			t.votes()
		}
	}
}

// install makes the lead the current one, unless its term is already over.
func (t *terms) install(l *Lead) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed || t.top != l.Term || l.Ctx.Err() != nil {
		return false
	}
	t.lead = l
	return true
}

// confirm answers a request. Recording and answering are one step, under the lock that also accepts new terms, so an
// answer with the requested term is always recorded before any newer term.
//
// A voter with a stalled store cannot enter a newer term but still confirms it, because a confirmation only states that
// the voter has taken part in nothing newer. Such a voter does not promise to refuse older terms later, so it reports
// age 0, which brings no proof of death forward.
func (t *terms) confirm(req ConfirmRequest, stalled bool) ConfirmReply {
	reply := ConfirmReply{ServerID: t.server, ClusterID: t.cluster, Round: req.Round}
	if req.ClusterID != t.cluster {
		return reply
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return reply
	}
	now := t.clock.Now()
	if req.Term != 0 {
		if req.Term >= t.top && req.Admits != nil {
			t.voter.Take(*req.Admits)
		}
		reply.Newcomer = t.voter.Newcomer(req.Term)
	}
	if stalled && t.top > 0 && req.Term > t.top {
		t.confirmed.Confirm(req.Term, now)
		reply.Term = req.Term
		return reply
	}
	if req.Term == t.top { // this answer confirms no other term, so other terms must not refresh the record
		t.confirmed.Confirm(req.Term, now)
	}
	reply.Term = t.top
	reply.Age = t.confirmed.Age(req.Term, now)
	return reply
}

// close stops all answers and ends the lead.
func (t *terms) close(cause error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
	if t.lead != nil {
		t.lead.cancel(cause)
		t.lead = nil
	}
}
