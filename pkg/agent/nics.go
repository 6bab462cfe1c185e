package agent

import (
	"github.com/holdfast-ha/holdfast/pkg/agent/nics"
	"github.com/holdfast-ha/holdfast/pkg/executor"
)

// openNICs wires up package nics.
func (m *member) openNICs() {
	m.networks = nics.NewNetworks(m.Member, nics.NetworkNeeds{Groups: &m.groups, Volume: &m.volume})
	_, moves := m.opt.Executors[executor.KindServiceIP].(executor.Mover)
	m.nics = nics.New(m.Member, nics.Needs{WatchLinks: m.opt.WatchLinks,
		SteerRoutes: m.opt.SteerRoutes, KeepSources: m.opt.KeepSources, Gateways: m.opt.Gateways, Moves: moves,
		Prober: m.prober, Listener: nicListener{m}})
}

// nicListener implements nics.Listener.
type nicListener struct{ m *member }

func (l nicListener) Network(e nics.Network) { l.m.OnLoop(func() { l.m.networks.Changed(e) }) }

func (l nicListener) Interface(e nics.Interface) {
	l.m.OnLoop(func() { l.m.groups.InterfaceChanged(e.Network, e.Name, e.Failed, e.At) })
}

func (l nicListener) Addresses() {
	l.m.groups.Losses.LookAgain(executor.KindServiceIP, executor.KindPersistentIP)
}
