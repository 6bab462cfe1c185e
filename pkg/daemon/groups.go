package daemon

import (
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups"
)

// openGroups wires up package groups.
func (m *member) openGroups() {
	m.groups.Groups = groups.New(m.Member, groups.Needs{Worker: m.worker, Scripts: m.scripts, Executors: m.opt.Executors,
		Metrics: m.opt.Metrics, Tombstones: m.tombstones, Starts: m.a.starts, TellSystem: m.tellSystem,
		Watchdog: m.watchdog, Networks: m.networks, Volume: &m.volume, CostlyAnnouncements: m.opt.Node.OnAIX(), StateStalls: m.stateStalls})
}

func (m *member) stateStalls() (stalls bool) {
	if m.raft.Node != nil {
		_, stalls = m.raft.Stalled()
	}
	return stalls
}
