package daemon

import (
	"path/filepath"

	"github.com/holdfast-ha/holdfast/pkg/daemon/checks/readiness"
)

// openReadiness wires up package readiness.
func (m *member) openReadiness() {
	needs := readiness.Needs{Executors: m.opt.Executors, AIX: m.opt.Node.OnAIX(), FoundRunning: m.groups.Losses.FoundRunning, Disks: m.opt.Disks}
	needs.Identity = filepath.Join(m.opt.Node.StateDir, "identity")
	if needs.Disks.Number == nil && !needs.AIX {
		needs.Disks = readiness.SystemDisks()
	}
	m.readiness.Readiness = readiness.New(m.Member, needs)
}
