package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/test/sim/draw"
)

// A witness (pkg/daemon, and witness.go of pkg/quorum/consensus).

const (
	standAfter    = 4 // election timeouts that a witness leaves to the nodes
	checkWitness  = "a witness only votes"
	checkHarmless = "the loss of a witness changes nothing"
)

// pulse makes a witness's lease requests, which are its signs of life.
func pulse(a *agent) {
	a.carryRequest(nil, [16]byte{}, a.now())
	a.w.post(a.p, a.params.Renew, "pulse", func() { pulse(a) })
}

// mayStand reports whether the server may start an election. A witness does so only when the nodes have failed to.
func (s *server) mayStand() bool {
	return !s.a.n.witness || s.refused > s.contact || s.now().Sub(max(s.contact, s.started)) >= standAfter*s.a.params.RaftElection
}

// passLeadOn asks a node that has the whole log to stand, for as long as the witness leads.
func (s *server) passLeadOn(term uint64) {
	if s.role != leading || s.disk.term != term {
		return
	}
	last, _ := s.disk.last()
	able := slices.DeleteFunc(slices.Clone(s.voters), func(v string) bool { return s.w.byName[v].witness || s.match[v] < last })
	if len(able) > 0 {
		s.w.stats.HandedOver++
		s.askToStand(draw.Pick(s.w.r, able...))
	}
	s.w.post(s.a.p, 50*time.Millisecond, "hand over", func() { s.passLeadOn(term) })
}

// witnessFault returns a fault that hits a witness, if there is one.
func witnessFault(hit func(*node) bool) func(*world) bool {
	return func(w *world) bool { n := w.nodes[len(w.nodes)-1]; return n.witness && hit(n) }
}

// leaveNewestEntryWith lets only the leader and the witness store an entry, and then takes the leader away.
func leaveNewestEntryWith(witness *node) bool {
	w, l := witness.w, witness.w.leaderNode()
	if l == nil {
		return false
	}
	w.sever([]*node{l}, slices.DeleteFunc(w.others(l), func(n *node) bool { return n == witness }), true, 1500*time.Millisecond)
	w.after(1200*time.Millisecond, "crash", func() { _ = w.calm || crash(l) })
	return true
}

// loseWitness switches a witness off while the cluster is at rest, for longer than a short lease lasts.
func loseWitness(w *world) {
	const length = 9 * time.Second
	n, wall := w.nodes[len(w.nodes)-1], w.wall0.Add(w.now)
	if next := scheduler.Plan(w.newest, wall).Next; !n.witness || !next.IsZero() && next.Sub(wall) <= length {
		return
	}
	holders := func() string { return fmt.Sprint(w.truth.holds, w.stats.Starts) }
	before := holders()
	n.offUntil = w.now + length
	crash(n)
	w.runFor(length)
	if holders() != before {
		w.fail(checkHarmless, "groups have stopped or started since %s crashed", n.name)
	}
}
