package daemon

import (
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/disks"
)

// openDisks wires up package disks.
func (m *member) openDisks() {
	m.disks = disks.New(m.Member, disks.Needs{Executors: m.opt.Executors})
}
