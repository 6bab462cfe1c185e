package member

import (
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Shared holds the facts about this node that several parts read. Each field has one writing package, which test/arch
// checks. Reading a fact does not make a part depend on the writer.
type Shared struct {
	// The plain fields are accessed only from the loop goroutine.

	// Incarnation is the number that the log gave to this boot and life, or 0 if it is not known. Written by the loop.
	Incarnation uint64
	// CaughtUp is true once this node has applied the log as far as a grant required. Written by the loop.
	CaughtUp bool
	// Defined is the version of the definition in effect here, or 0 before the first. Written by the loop.
	Defined uint64
	// Poison is why this incarnation was told to reset, or empty if it was not. Written by package repodisk.
	Poison string

	// Disarmed is true while the deadman is known to be disarmed. Written by the loop.
	Disarmed atomic.Bool
	// Lease is this node's newest lease, or nil before the first grant. Written by the loop.
	Lease atomic.Pointer[Lease]
	// FailedInterfaces are the interfaces that must carry no address. Written by package interfaces.
	FailedInterfaces atomic.Pointer[[]string]
	// YieldsTo is a node with a clean link, if this node should neither lead nor host the repository voter, because its
	// own link loses packets. Otherwise it is nil. Written by package quality.
	YieldsTo atomic.Pointer[string]
	// CatchingUp has the holders' last words about the copies that are not current. Written by package standby.
	CatchingUp atomic.Pointer[map[Copy]Progress]

	version uint64
}

// A Copy is one node's copy of a group's replicated resource.
type Copy struct{ Group, Node string }

// Progress says how far a copy has caught up with the primary of a generation.
type Progress struct {
	Generation uint64
	Sentence   string
	Idle       bool      // it receives nothing
	Since      time.Time // when the other fields last changed
}

// Behind says what a copy that is catching up still lacks, such as "12 % to go", or returns "" if that is unknown.
func (s *Shared) Behind(view *state.State, group, node string) string {
	return s.ProgressOf(view, group, node).Sentence
}

// ProgressOf is like Behind, and returns all that is known.
func (s *Shared) ProgressOf(view *state.State, group, node string) Progress {
	all, g := s.CatchingUp.Load(), view.Group(group)
	if all == nil || g == nil || g.Copies.IsCurrent(node) {
		return Progress{}
	}
	p := (*all)[Copy{group, node}]
	if _, i := g.Holder(); i == nil || i.State != state.Online || i.Generation != p.Generation {
		return Progress{}
	}
	return p
}

// A Lease lets this node hold groups for the duration Soft, counted from Requested.
type Lease struct {
	Requested lease.Instant
	Soft      time.Duration
}

// Failed returns FailedInterfaces, or nil while no interface is watched.
func (s *Shared) Failed() []string {
	if names := s.FailedInterfaces.Load(); names != nil {
		return *names
	}
	return nil
}

// StatusChanged notifies the status of a change that only this node knows about. Call it only from the loop.
func (s *Shared) StatusChanged() { s.version++ }

// StatusVersion counts the calls of StatusChanged. Call it only from the loop.
func (s *Shared) StatusVersion() uint64 { return s.version }

// Heard tells the failure detector that a node was heard on a path.
func (m *Member) Heard(node string, path detector.Path) {
	if IsRepository(node) {
		return
	}
	m.Detector(func(d *detector.Detector) { d.Observe(node, path, m.Now()) })
}
