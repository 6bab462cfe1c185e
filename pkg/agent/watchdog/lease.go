package watchdog

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/lease"
)

// The lease, as the loop sees it.

// Granted takes a grant for a request of that moment. It reports whether this node had none for a while. Of the loop.
func (wd *Watchdog) Granted(g *lease.Grant, requested lease.Instant) (afterGap bool) {
	now := wd.Now()
	if gap := now.Sub(wd.contact); wd.contact != 0 && gap > 3*wd.Params().Renew {
		wd.Log().Info("granted again after a gap", "gap", gap)
		afterGap = true
	}
	wd.contact = now
	if !g.Isolated {
		wd.networked = now
	}
	wd.requested = max(wd.requested, requested)
	if !g.RenewsOnly && g.Newer(wd.grant) {
		wd.grant, wd.listAt = g, requested
	}
	return afterGap
}

// TookGrant notes that the deadman has taken a grant for a request of that moment. Any goroutine.
func (wd *Watchdog) TookGrant(requested lease.Instant) { wd.guard.tookGrant(requested) }

// Lease is the newest grant by (term, applied), when the newest one taken was asked for, and for how long after that the node may hold
// groups. Of the loop.
func (wd *Watchdog) Lease() (g *lease.Grant, requested lease.Instant, soft time.Duration) {
	return wd.grant, wd.requested, wd.soft()
}

// Contact is when a grant came last over a network, 0 if none did. A grant through the repository volume does not count: it renews the
// lease, but the log does not come that way. Of the loop.
func (wd *Watchdog) Contact() lease.Instant { return wd.networked }

// CutOff reports whether the newest grant came by mail: this node hands over what it holds. Of the loop.
func (wd *Watchdog) CutOff() bool { return wd.grant != nil && wd.grant.Isolated }

// NewLife forgets the grant: it belongs to the incarnation before. Of the loop.
func (wd *Watchdog) NewLife() { wd.grant = nil }

// soft is L_soft of the arming in force.
func (wd *Watchdog) soft() time.Duration {
	if wd.armed {
		return wd.pacer.Given().Params.Soft
	}
	return min(wd.Params().Soft, wd.Timings().InForce.Soft)
}

// LeaseEnds reports whether this node must let go of its groups in so long a time: no grant for longer than L_soft by then. Before the
// first grant of an arming it counts from the arming. Of the loop.
func (wd *Watchdog) LeaseEnds(now lease.Instant, in time.Duration) bool {
	if !wd.armed {
		return false
	}
	return now.Sub(max(wd.requested, wd.armedAt)) >= wd.soft()-in
}

// CalledDead notes that the leader calls this incarnation dead. If something runs here the node resets at once (scheduler.Local); else what
// follows is in the log, which is on its way here. Of the loop.
func (wd *Watchdog) CalledDead(incarnation uint64, sentence string) {
	if incarnation == wd.Shared.Incarnation && wd.toldDead != incarnation {
		wd.toldDead = incarnation
		wd.Log().Warn("the cluster has declared this node dead", "incarnation", incarnation, "proof", sentence)
	}
}
