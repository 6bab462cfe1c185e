package watchdog

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/lease"
)

// The lease, as the loop sees it.

// Granted takes a grant for a request of that moment. It reports whether this node had none for a while. Of the loop.
func (m *Watchdog) Granted(g *lease.Grant, requested lease.Instant) (afterGap bool) {
	now := m.Now()
	if gap := now.Sub(m.contact); m.contact != 0 && gap > 3*m.Params().Renew {
		m.Log().Info("granted again after a gap", "gap", gap)
		afterGap = true
	}
	m.contact = now
	if !g.Isolated {
		m.networked = now
	}
	m.requested = max(m.requested, requested)
	if !g.RenewsOnly && g.Newer(m.grant) {
		m.grant, m.listAt = g, requested
	}
	return afterGap
}

// TookGrant notes that the deadman has taken a grant for a request of that moment. Any goroutine.
func (m *Watchdog) TookGrant(requested lease.Instant) { m.guard.tookGrant(requested) }

// Lease is the newest grant by (term, applied), when the newest one taken was asked for, and for how long after that the node may hold
// groups. Of the loop.
func (m *Watchdog) Lease() (g *lease.Grant, requested lease.Instant, soft time.Duration) {
	return m.grant, m.requested, m.soft()
}

// Contact is when a grant came last over a network, 0 if none did. A grant through the repository volume does not count: it renews the
// lease, but the log does not come that way. Of the loop.
func (m *Watchdog) Contact() lease.Instant { return m.networked }

// CutOff reports whether the newest grant came by mail: this node hands over what it holds. Of the loop.
func (m *Watchdog) CutOff() bool { return m.grant != nil && m.grant.Isolated }

// NewLife forgets the grant: it belongs to the incarnation before. Of the loop.
func (m *Watchdog) NewLife() { m.grant = nil }

// soft is L_soft of the arming in force.
func (m *Watchdog) soft() time.Duration {
	if m.armed {
		return m.pacer.Given().Params.Soft
	}
	return min(m.Params().Soft, m.Timings().InForce.Soft)
}

// LeaseEnds reports whether this node must let go of its groups in so long a time: no grant for longer than L_soft by then. Before the
// first grant of an arming it counts from the arming. Of the loop.
func (m *Watchdog) LeaseEnds(now lease.Instant, in time.Duration) bool {
	if !m.armed {
		return false
	}
	return now.Sub(max(m.requested, m.armedAt)) >= m.soft()-in
}

// CalledDead notes that the leader calls this incarnation dead. If something runs here the node resets at once (scheduler.Local); else what
// follows is in the log, which is on its way here. Of the loop.
func (m *Watchdog) CalledDead(incarnation uint64, sentence string) {
	if incarnation == m.Shared.Incarnation && m.toldDead != incarnation {
		m.toldDead = incarnation
		m.Log().Warn("the cluster has declared this node dead", "incarnation", incarnation, "proof", sentence)
	}
}
