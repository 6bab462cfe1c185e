package daemon

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	base "github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
)

// lendPause is the time between two offers of lines. A leader also gets that long to find a restarted daemon.
const lendPause = time.Second

// lendLines offers lines to the nodes that should be calling this one and are not, because the cause may be that nothing
// gets in here. See peer.Peer.Lend.
func (m *member) lendLines(view *state.State, now lease.Instant) {
	missed, next := m.missedCallers(view, now), &m.loop.nextLoan
	if len(missed) == 0 {
		*next = 0
		return
	}
	if now < *next {
		return
	}
	if *next != 0 || m.leading() != nil { // a leader has waited already
		for _, node := range missed {
			m.links.Lend(node)
		}
	}
	*next = now.Add(lease.Allow(lendPause, lease.DialTrips, m.SlowestRoundTrip()))
}

// missedCallers returns the nodes that ask this leader for no lease. On another node it returns all that could lead if
// it hears no leader, and the leader if that needs lines.
func (m *member) missedCallers(view *state.State, now lease.Instant) (nodes []string) {
	switch leader := m.Leader(); {
	case m.leading() != nil:
		limit := 3 * m.Params().Renew
		m.Detector(func(d *detector.Detector) {
			for name := range view.Nodes {
				if name != m.Name() && d.WithoutRequest(name, now) > limit {
					nodes = append(nodes, name)
				}
			}
		})
	case leader == "":
		for _, s := range m.raft.Configuration() {
			if node := base.NodeOf(s.ID); s.Voter && !base.IsRepository(s.ID) && node != m.Name() {
				nodes = append(nodes, node)
			}
		}
	case leader != m.Name() && m.links.Entrance() == peer.OnlyLines: // the heartbeats may have taken the last line
		nodes = append(nodes, leader)
	}
	return nodes
}

// reportShutIn keeps healthy groups from moving to this node while nothing gets in, because clients may be shut out too.
// While nobody calls, as during a daemon's restart, the last finding stands.
func (m *member) reportShutIn(view *state.State) {
	const source = "lines"
	switch entrance := m.links.Entrance(); {
	case entrance == peer.OnlyLines:
		m.Concerns.Raise(source, concern.Only(problem.NodeShutIn.About(m.Name())))
	case entrance == peer.OpenPort, len(view.Nodes) == 1:
		m.Concerns.Raise(source, nil)
	}
}
