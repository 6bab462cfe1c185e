package daemon

import (
	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/heartbeat"
	"github.com/holdfast-ha/holdfast/pkg/daemon/network/prober"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/platform/ping"
)

// openProber wires up package prober.
func (m *member) openProber() {
	needs := prober.Needs{Links: &m.links, Port: m.opt.Node.Port, Echo: m.opt.Echo, AskNeighbours: m.opt.AskNeighbours, ByPing: host.OnAIX()}
	if m.opt.Network == nil && !m.opt.Node.Witness { // pings need the system's own network, and a right that a witness lacks
		needs.Meter = ping.Meter{}
	}
	m.prober = prober.New(m.Member, needs)
}

// ways implements peer.Ways.
type ways struct {
	*prober.Prober
	*heartbeat.Rings
}
