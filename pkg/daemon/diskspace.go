package daemon

import (
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/operate"
	"github.com/holdfast-ha/holdfast/pkg/daemon/node/diskspace"
)

// openSpace wires up package diskspace.
func (m *member) openSpace() {
	m.space = diskspace.New(m.Member, diskspace.Needs{Dir: m.opt.Node.StateDir, Reserve: m.a.reserve, Metrics: m.opt.Metrics,
		Full: m.opt.DiskFull, Witness: m.opt.Node.Witness, Voters: m.voters, Operator: operate.Unattended{Operations: m.operations}})
}
