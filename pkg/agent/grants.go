package agent

import (
	"github.com/holdfast-ha/holdfast/pkg/agent/grants"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// openGrants wires the package grants.
func (m *member) openGrants() {
	m.grants = grants.New(m.Member, grants.Needs{BootID: m.opt.BootID, LoopAlive: m.loopAlive, Heard: m.heartbeats.Heard,
		ForMail: func(view *state.State, g *lease.Grant) bool { return m.volume.ForMail(view, g) }})
	m.requests = grants.NewRequests(m.Member, grants.RequestNeeds{Own: m.grants.Grant, LoopAlive: m.loopAlive,
		Members: m.addresses.Members,
		ByMail:  func(req lease.Request, take func(*lease.Grant)) bool { return m.volume.AskByMail(req, take) },
		Taken:   m.grantTaken,
		Refused: m.opt.Metrics.LeaseRefused,
		Dead: func(incarnation uint64, sentence string) {
			m.OnLoop(func() { m.watchdog.CalledDead(incarnation, sentence) })
		},
		Unknown: func() { m.OnLoop(func() { m.loop.node.unknown = true }) }})
}

// grantTaken is called when the deadman has taken a grant.
func (m *member) grantTaken(g *lease.Grant, requested, received lease.Instant) {
	m.volume.Granted(g, received)
	m.watchdog.TookGrant(requested)
	m.opt.Metrics.LeaseGranted(received.Sub(requested))
	m.OnLoop(func() { m.gotGrant(g, requested) })
}
