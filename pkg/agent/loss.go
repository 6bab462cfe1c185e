package agent

import "github.com/holdfast-ha/holdfast/pkg/agent/loss"

// openLoss wires up package loss.
func (m *member) openLoss() {
	m.loss = loss.New(m.Member, loss.Needs{Prober: m.prober, NICs: m.nics, Voters: m.voters, Traffic: m.opt.Traffic,
		Datagrams: func() (uint64, uint64) { return m.links.DatagramTraffic() }, HostsVoter: func(server string) bool { return m.volume.Hosts(server) }})
}
