package daemon

import (
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/connections"
)

// openConnections wires up package connections.
func (m *member) openConnections() {
	m.connections = connections.New(m.Member, connections.Needs{System: m.opt.Connections, Metrics: m.opt.Metrics})
}
