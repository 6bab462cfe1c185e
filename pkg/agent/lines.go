package agent

import (
	"time"

	base "github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// lendAfter is how long a node must fail to call in before it is lent lines. It needs a moment to find a restarted daemon.
const lendAfter = time.Second

// lendLines helps the nodes that answer this one, but whose own connections do not get in. See peer.Peer.Lend.
func (m *member) lendLines(view *state.State, now lease.Instant) {
	shutOut, since := m.shutOut(view, now), &m.loop.shutOutSince
	switch {
	case len(shutOut) == 0:
		*since = 0
	case *since == 0:
		*since = now
	case now.Sub(*since) >= lease.Allow(lendAfter, lease.DialTrips, m.RoundTrip(shutOut[0])):
		*since = now
		for _, node := range shutOut {
			m.links.Lend(node)
		}
	}
}

// shutOut returns a leader whose grants arrive without its log, or the followers that take the log and ask for no grant.
func (m *member) shutOut(view *state.State, now lease.Instant) (nodes []string) {
	recent := func(at lease.Instant) bool { return at != 0 && now.Sub(at) < 2*m.Params().Renew }
	if m.leading() == nil {
		if g, _, _ := m.watchdog.Lease(); g != nil && g.Leader != m.Name() && m.Leader() == "" && recent(m.watchdog.Contact()) {
			return []string{g.Leader}
		}
		return nil
	}
	for id, f := range m.raft.Followers() {
		if n := view.Node(base.NodeOf(id)); n != nil && (n.Lost != nil || n.Dead != nil) && recent(f.Contact) {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes
}
