package lease

import (
	"slices"
	"time"
)

// A Grantor is the leader's ledger for one term. It records the last grant to each subject, when the term's first entry
// was committed, and what the voters reported about older terms. It alone decides whether resources may be freed by
// time. It is not safe for concurrent use: the caller holds one lock across Granted, Doom and the creation of a proof
// (attack A9).
type Grantor struct {
	term        uint64
	firstCommit Instant
	granted     map[Subject]Instant
	doomed      map[Subject]bool
	heard       map[string]Instant // voter -> latest moment at which it can have confirmed an older term, on our clock
	voters      []string
}

// A Subject is one boot of one node, as the log numbers it.
type Subject struct {
	Node        string
	Incarnation uint64
}

// NewGrantor returns the ledger for a term.
func NewGrantor(term uint64) *Grantor {
	return &Grantor{term: term, granted: map[Subject]Instant{}, doomed: map[Subject]bool{}, heard: map[string]Instant{}}
}

// Term returns the ledger's term.
func (g *Grantor) Term() uint64 { return g.term }

// Committed records that the term's first entry has been committed and applied. Later calls change nothing. Until then
// nothing is granted and nothing expires.
func (g *Grantor) Committed(now Instant) {
	if g.firstCommit == 0 {
		g.firstCommit = now
	}
}

// Ready reports whether the term's first entry was committed.
func (g *Grantor) Ready() bool { return g.firstCommit != 0 }

// SetVoters sets the voters among which a majority is counted: those of the leader's latest configuration.
func (g *Grantor) SetVoters(voters []string) { g.voters = append(g.voters[:0], voters...) }

// HeardVoter records that a voter already in the ledger's term last confirmed an older term age ago. receipt is when
// its answer arrived. The voter has already made age conservative (see Confirmations.Age).
func (g *Grantor) HeardVoter(voter string, receipt Instant, age time.Duration) {
	at := receipt.Add(-age)
	if old, ok := g.heard[voter]; !ok || at < old {
		g.heard[voter] = at
	}
}

// MayGrant reports whether the subject may be granted at all: the term has a commit, and no proof against the subject was
// proposed.
func (g *Grantor) MayGrant(s Subject) bool { return g.Ready() && !g.doomed[s] }

// Granted notes a grant that is about to be sent. now is read after the round that confirmed the term.
func (g *Grantor) Granted(s Subject, now Instant) { g.granted[s] = now }

// LastGrant returns the time of the last grant to the subject in this term, or 0 if there was none.
func (g *Grantor) LastGrant(s Subject) Instant { return g.granted[s] }

// Doom stops grants to the subject, because a proof against it is being proposed.
func (g *Grantor) Doom(s Subject) { g.doomed[s] = true }

// Spare lifts Doom, because Apply refused the proof.
func (g *Grantor) Spare(s Subject) { delete(g.doomed, s) }

// T0 returns an instant on the leader's clock that is later than every t_req that any leader can have granted to the
// subject. It returns 0 while none is known.
func (g *Grantor) T0(s Subject) Instant {
	if !g.Ready() {
		return 0
	}
	t0 := g.firstCommit
	if v := g.votersT0(); v != 0 && v < t0 {
		t0 = v
	}
	if last := g.granted[s]; last > t0 {
		t0 = last
	}
	return t0
}

// T0OfNode is like T0, for all incarnations of a node.
func (g *Grantor) T0OfNode(node string) Instant {
	t0 := g.T0(Subject{Node: node})
	for s, last := range g.granted {
		if s.Node == node && t0 != 0 {
			t0 = max(t0, last)
		}
	}
	return t0
}

// votersT0 takes the best majority of voters already in the term and returns the latest instant at which any of them
// can have confirmed an older term. An older leader needs a member of every majority for a grant, so all its grants
// answer requests made before that instant.
func (g *Grantor) votersT0() Instant {
	var at []Instant
	for _, v := range g.voters {
		if t, ok := g.heard[v]; ok {
			at = append(at, t)
		}
	}
	need := len(g.voters)/2 + 1
	if len(g.voters) == 0 || len(at) < need {
		return 0
	}
	slices.Sort(at)
	return at[need-1]
}

// Expired reports whether the subject's lease has certainly run out at now, by what it armed. If not, wait is how long it
// will take; wait is negative when time alone will never prove it.
func (g *Grantor) Expired(s Subject, armed Armed, now Instant) (proof TimeProof, wait time.Duration, ok bool) {
	t0 := g.T0(s)
	if !armed.TimeProves() || t0 == 0 {
		return TimeProof{}, -1, false
	}
	if left := armed.Expiry() - now.Sub(t0); left > 0 {
		return TimeProof{}, left, false
	}
	return TimeProof{T0: t0, Now: now, Armed: armed}, 0, true
}

// Confirmations records when a voter last confirmed each term. The caller holds one lock across Confirm or Age and the
// reading of its own term.
type Confirmations struct {
	since Instant // when the process started or became a voter; nothing earlier is known
	last  map[uint64]Instant
}

// NewConfirmations starts the record at since. Anything earlier is treated as a confirmation at since.
func NewConfirmations(since Instant) *Confirmations {
	return &Confirmations{since: since, last: map[uint64]Instant{}}
}

// Restart moves the start of the record to now, without forgetting anything. Call it when the node becomes a voter.
func (c *Confirmations) Restart(now Instant) { c.since = now }

// Confirm notes that the voter is about to confirm the term. It must be called before the voter reads its own term for the
// answer, so that a confirmation which is under way is never missed.
func (c *Confirmations) Confirm(term uint64, now Instant) {
	for t, when := range c.last {
		if t+4 < term {
			// Forget the term but keep its time. Terms can jump by more than a few between two confirmations, and Age
			// needs the last confirmation of any older term.
			c.since = max(c.since, when)
			delete(c.last, t)
		}
	}
	c.last[term] = now
}

// Age says how long ago, at most, the voter last confirmed a term older than the given one, made conservative for a reader
// with another clock. It is never more than the age of the record.
func (c *Confirmations) Age(term uint64, now Instant) time.Duration {
	at := c.since
	for t, when := range c.last {
		if t < term && when > at {
			at = when
		}
	}
	return shrink(now.Sub(at))
}
