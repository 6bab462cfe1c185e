package daemon

import (
	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/heartbeat"
)

// openHeartbeats wires up package heartbeat.
func (m *member) openHeartbeats() {
	m.heartbeats = heartbeat.New(m.Member, heartbeat.Needs{Metrics: m.opt.Metrics, Log: &m.raft, Links: &m.links})
	m.rings.Rings = heartbeat.NewRings(m.Member, heartbeat.RingNeeds{Config: m.opt.Gossip, ClusterUUID: m.id.ClusterUUID,
		Port: m.opt.Node.GossipPort, Keys: m.keys, Groups: &m.groups, Links: &m.links, Prober: m.prober})
}
