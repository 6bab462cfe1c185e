package daemon

import (
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/testtool"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// openDrill wires up package testtool.
func (m *member) openDrill() {
	disks, _ := m.opt.Executors[executor.KindVolumeGroup].(executor.DiskTrier)
	m.drill.Drill = testtool.New(m.Member, testtool.Needs{Disks: disks, Instance: m.opt.instance, Runner: m.opt.Runner,
		Backend: m.opt.Node.Deadman.Backend, Device: m.opt.Node.Deadman.Device,
		CSPOC: m.cspoc, Operator: m.operations, Watchdog: m.watchdog, Board: m.shown, Inspection: m.inspection,
		Networks: m.networks})
}
