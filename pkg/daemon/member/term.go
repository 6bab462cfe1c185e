package member

import (
	"context"
	"slices"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

// A Term is one term in which this node is the leader. All work that only a leader may do uses its context, which is
// cancelled when the term ends.
type Term struct {
	Context context.Context
	Number  uint64
	Began   lease.Instant

	// Mu guards Grants and everything that is decided together with them: the leader's duties, the fencing of nodes,
	// and the issuing of grants and proofs (attack A9).
	Mu     sync.Mutex
	Grants *lease.Grantor

	Lead Lead

	restored []string // under Mu
	applied  sync.Map // node -> uint64
}

// A Lead is the log's side of a term. *consensus.Lead implements it.
type Lead interface {
	// Confirm asks the voters whether the term still holds.
	Confirm(ctx context.Context) (consensus.Confirmed, error)
}

// NewTerm returns the Term for a term that is starting.
func NewTerm(ctx context.Context, number uint64, l Lead) *Term {
	return &Term{Context: ctx, Number: number, Grants: lease.NewGrantor(number), Lead: l}
}

// NoteApplied records how far a node says that it has applied the log.
func (t *Term) NoteApplied(node string, index uint64) { t.applied.Store(node, index) }

// Applied returns what NoteApplied has last recorded for the node, or 0.
func (t *Term) Applied(node string) uint64 {
	noted, _ := t.applied.Load(node)
	index, _ := noted.(uint64)
	return index
}

// Term returns this node's term, or nil if this node is not the leader. A stopped feature never leads.
func (m *Member) Term() *Term {
	t := m.term.Load()
	if t == nil || t.Context.Err() != nil || m.Stopped() != nil {
		return nil
	}
	return t
}

// SetTerm makes t the term in which this node leads.
func (m *Member) SetTerm(t *Term) {
	m.term.Store(t)
	m.Changed()
}

// Ready reports whether the leader may grant anything yet.
func (t *Term) Ready() bool {
	t.Mu.Lock()
	defer t.Mu.Unlock()
	return t.Grants.Ready()
}

// Confirm confirms the term with a round that starts after the call, and records what the voters know of older terms.
func (t *Term) Confirm(ctx context.Context) error {
	c, err := t.Lead.Confirm(ctx)
	if err != nil {
		return err
	}
	t.Mu.Lock()
	defer t.Mu.Unlock()
	t.Grants.SetVoters(c.Voters)
	for _, a := range c.Answers {
		t.Grants.HeardVoter(a.Voter, a.Receipt, a.Age)
		if node := NodeOf(a.Voter); a.Restored && !slices.Contains(t.restored, node) {
			t.restored = append(t.restored, node)
		}
	}
	return nil
}

// Restored lists the voters that have confirmed this term with a store that they found to be older than it should be.
func (t *Term) Restored() []string {
	t.Mu.Lock()
	defer t.Mu.Unlock()
	return slices.Sorted(slices.Values(t.restored))
}
