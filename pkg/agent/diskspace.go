package agent

import (
	"github.com/holdfast-ha/holdfast/pkg/agent/diskspace"
	"github.com/holdfast-ha/holdfast/pkg/agent/operate"
)

// openSpace wires up package diskspace.
func (m *member) openSpace() {
	m.space = diskspace.New(m.Member, diskspace.Needs{Dir: m.opt.Node.StateDir, Reserve: m.a.reserve, Metrics: m.opt.Metrics,
		Full: m.opt.DiskFull, Witness: m.opt.Node.Witness, Voters: m.voters, Operator: operate.Unattended{Operations: m.operations}})
}
