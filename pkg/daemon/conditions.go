package daemon

import (
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/conditions"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor/portcheck"
)

// openConditions wires up package conditions.
func (m *member) openConditions() {
	m.conditions = conditions.New(m.Member, conditions.Checker{Node: m.Name(), Runner: m.opt.Runner,
		Processes: m.opt.Processes, Pinger: m.prober, Asker: portcheck.Checker{}})
}
