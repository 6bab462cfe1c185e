package daemon

import (
	"github.com/holdfast-ha/holdfast/pkg/daemon/failover/fencing"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Fencer switches nodes off. *fenceagent.Fencer implements it.
type Fencer = fencing.Fencer

// openFencing wires up package fencing.
func (m *member) openFencing() {
	disks, _ := m.opt.Executors[executor.KindVolumeGroup].(executor.DiskTaker)
	m.fencing = fencing.New(m.Member, fencing.Needs{Disks: disks, Fencer: m.opt.Fencer, Runner: m.opt.Runner, Metrics: m.opt.Metrics,
		Watchdog: m.watchdog, Groups: &m.groups})
}
