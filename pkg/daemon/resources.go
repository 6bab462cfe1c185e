package daemon

import (
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
)

// openWorker wires up package resources.
func (m *member) openWorker() {
	m.worker = resources.New(m.Member, resources.Needs{Executors: m.opt.Executors, Runner: m.opt.Runner,
		Tombstones: m.tombstones, Metrics: m.opt.Metrics,
		Scripts: m.scripts, Volume: &m.volume, Connections: m.connections, Replicas: m.standbys, Disks: m.disks,
		Routes: m.routes, Ports: m.ports})
}
