package agent

import (
	"github.com/holdfast-ha/holdfast/pkg/agent/heartbeat"
	"github.com/holdfast-ha/holdfast/pkg/agent/loss"
)

// datagrams implements peer.Datagrams.
type datagrams struct {
	*loss.Watch
	*heartbeat.Rings
}

// openLoss wires up package loss.
func (m *member) openLoss() {
	m.loss = loss.New(m.Member, loss.Needs{NICs: m.nics, Voters: m.voters, Meter: m.meter(), Port: m.opt.Node.Port, Dial: m.dialTCP,
		Traffic: m.opt.Traffic, Datagrams: func() (uint64, uint64) { return m.links.DatagramTraffic() },
		HostsVoter: func(server string) bool { return m.volume.Hosts(server) }})
}
