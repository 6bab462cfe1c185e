package arming

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// The lease, as the loop sees it.

// Granted records a grant for a request made at that time. It reports whether this node had been without one for a
// while. Call it only from the loop goroutine.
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

// TookGrant records that the deadman has accepted a grant for a request made at that time. It is safe for concurrent
// use.
func (wd *Watchdog) TookGrant(requested lease.Instant) { wd.guard.tookGrant(requested) }

// Lease returns the newest grant by (term, applied), when the newest accepted grant was requested, and how long after
// that the node may hold groups. Call it only from the loop goroutine.
func (wd *Watchdog) Lease() (g *lease.Grant, requested lease.Instant, soft time.Duration) {
	return wd.grant, wd.requested, wd.soft()
}

// Contact returns when a grant last came over a network, or 0 if none has. A grant through the repository volume does
// not count: it renews the lease, but the log does not come that way. Call it only from the loop goroutine.
func (wd *Watchdog) Contact() lease.Instant { return wd.networked }

// CutOff reports whether the newest grant came by mail, in which case this node hands over its groups. Call it only
// from the loop goroutine.
func (wd *Watchdog) CutOff() bool { return wd.grant != nil && wd.grant.Isolated }

// NewLife forgets the grant, which belongs to the previous incarnation. Call it only from the loop goroutine.
func (wd *Watchdog) NewLife() { wd.grant = nil }

// soft returns L_soft of the arming in force.
func (wd *Watchdog) soft() time.Duration {
	if wd.armed {
		return wd.pacer.Given().Params.Soft
	}
	return min(wd.Params().Soft, wd.Timings().InForce.Soft)
}

// LeaseEnds reports whether this node must release its groups within the given time, because it will by then have had
// no grant for longer than L_soft. Call it only from the loop goroutine.
func (wd *Watchdog) LeaseEnds(now lease.Instant, in time.Duration) bool {
	if !wd.armed {
		return false
	}
	return now.Sub(wd.leaseBegan()) >= wd.soft()-in
}

// leaseBegan returns the time from which L_soft counts: the newest grant's request, or else the arming. A restarted
// daemon inherits its predecessor's lease, but gets a second to renew it.
func (wd *Watchdog) leaseBegan() lease.Instant {
	if wd.requested == 0 && wd.inherited != 0 {
		return max(wd.inherited, min(wd.armedAt, wd.armedAt.Add(time.Second-wd.soft())))
	}
	return max(wd.requested, wd.armedAt)
}

// CalledDead records that the leader has declared this incarnation dead. If something runs here, the node resets at
// once (nodeplan.Local); otherwise the log, which is on its way here, determines what follows. Call it only from the
// loop goroutine.
func (wd *Watchdog) CalledDead(incarnation uint64, sentence string) {
	if incarnation == wd.Shared.Incarnation && wd.toldDead != incarnation {
		wd.toldDead = incarnation
		wd.Log().Warn("the cluster has declared this node dead", "incarnation", incarnation, "proof", sentence)
	}
}
