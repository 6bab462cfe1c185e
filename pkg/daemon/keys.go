package daemon

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/keys"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
)

// openKeys wires up package keys.
func (m *member) openKeys() {
	m.keys = keys.New(m.Member, keys.Needs{Identity: m.id, StateDir: m.opt.Node.StateDir, Port: m.addresses.Port(),
		Links: &m.links, Log: &m.raft, Rings: &m.rings})
}

// serveClients starts serving clients on the cluster's own port.
func (m *member) serveClients() {
	front, err := apiserver.New(apiserver.Config{Backend: m.a, Log: m.Log(), Metrics: m.a.metricsHandler(),
		Audit: m.a.auditLog(), Client: m.keys.ClientCaller, Login: m.keys.Login})
	if err != nil {
		m.Log().Error("serve clients", "error", err)
		return
	}
	m.front = front
	m.Go(func(context.Context) { _ = front.ServeClients(m.links.Listener(peer.ProtoHTTP2)) })
}

// AccessNews implements server.Clients.
func (a *Agent) AccessNews() (api.AccessNews, string, error) {
	m, err := a.configured()
	if err != nil {
		return api.AccessNews{}, "", err
	}
	news, err := m.keys.AccessNews()
	if err != nil {
		return api.AccessNews{}, "", err
	}
	return news, news.Version(), nil
}
