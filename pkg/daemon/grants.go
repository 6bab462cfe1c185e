package daemon

import (
	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/grants"
	base "github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// openGrants wires up package grants.
func (m *member) openGrants() {
	m.grants = grants.New(m.Member, grants.Needs{BootID: m.opt.BootID, Loop: &m.progress, Volume: &m.volume})
	m.requests = grants.NewRequests(m.Member, grants.RequestNeeds{Granter: m.grants, Loop: &m.progress,
		Addresses: m.addresses, Volume: &m.volume, Outcomes: leaseOutcomes{m}})
}

// leaseOutcomes implements grants.Outcomes.
type leaseOutcomes struct{ m *member }

func (o leaseOutcomes) Taken(g *lease.Grant, requested, received lease.Instant) {
	m := o.m
	m.volume.Granted(g, requested, received)
	m.watchdog.TookGrant(requested)
	m.opt.Metrics.LeaseGranted(received.Sub(requested))
	m.mail.postRoutine(func() {
		m.loop.node.unknown, m.loop.node.asked = false, g.Account
		if m.watchdog.Granted(g, requested) {
			m.groups.AnnounceSoon()
		}
		if _, newest, soft := m.watchdog.Lease(); newest == requested {
			m.Shared.Lease.Store(&base.Lease{Requested: requested, Soft: soft})
		}
	})
}

func (o leaseOutcomes) Refused() { o.m.opt.Metrics.LeaseRefused() }

func (o leaseOutcomes) Dead(incarnation uint64, sentence string) {
	o.m.OnLoop(func() { o.m.watchdog.CalledDead(incarnation, sentence) })
}

func (o leaseOutcomes) Unknown() { o.m.OnLoop(func() { o.m.loop.node.unknown = true }) }
