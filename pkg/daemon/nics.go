package daemon

import (
	"github.com/holdfast-ha/holdfast/pkg/daemon/network/interfaces"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// openNICs wires up package interfaces.
func (m *member) openNICs() {
	m.networks = interfaces.NewNetworks(m.Member, interfaces.NetworkNeeds{Groups: &m.groups, Volume: &m.volume})
	_, moves := m.opt.Executors[executor.KindServiceIP].(executor.Mover)
	m.nics = interfaces.New(m.Member, interfaces.Needs{WatchLinks: m.opt.WatchLinks,
		SteerRoutes: m.opt.SteerRoutes, KeepSources: m.opt.KeepSources, Gateways: m.opt.Gateways, Moves: moves,
		Prober: m.prober, Listener: nicListener{m}})
}

// nicListener implements interfaces.Listener.
type nicListener struct{ m *member }

func (l nicListener) Network(e interfaces.Network) { l.m.OnLoop(func() { l.m.networks.Changed(e) }) }

func (l nicListener) Interface(e interfaces.Interface) {
	l.m.OnLoop(func() { l.m.groups.InterfaceChanged(e.Network, e.Name, e.Failed, e.At) })
}

func (l nicListener) Addresses() {
	l.m.groups.Losses.LookAgain(executor.KindServiceIP, executor.KindPersistentIP)
}
