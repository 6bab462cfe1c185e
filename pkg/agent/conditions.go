package agent

import (
	"github.com/holdfast-ha/holdfast/pkg/agent/conditions"
	"github.com/holdfast-ha/holdfast/pkg/monitor/portcheck"
)

// openConditions wires up package conditions.
func (m *member) openConditions() {
	m.conditions = conditions.New(m.Member, conditions.Checker{Node: m.Name(), Runner: m.opt.Runner,
		Processes: m.opt.Processes, Pinger: m.prober, Asker: portcheck.Checker{}})
}
