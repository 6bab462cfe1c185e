package daemon

import "github.com/holdfast-ha/holdfast/pkg/daemon/network/quality"

// openLoss wires up package quality.
func (m *member) openLoss() {
	m.loss = quality.New(m.Member, quality.Needs{Prober: m.prober, NICs: m.nics, Voters: m.voters, Traffic: m.opt.Traffic,
		Datagrams: func() (uint64, uint64) { return m.links.DatagramTraffic() }, HostsVoter: func(server string) bool { return m.volume.Hosts(server) }})
}
