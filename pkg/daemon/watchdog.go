package daemon

import (
	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/arming"
)

// Deadman is the agent's interface to its deadman. *deadman.Client implements it.
type Deadman = arming.Deadman

// openWatchdog wires up package arming.
func (m *member) openWatchdog() {
	m.watchdog = arming.New(m.Member, arming.Needs{StateDir: m.opt.Node.StateDir, Device: m.opt.Node.Deadman.Device,
		Socket: m.opt.Node.Deadman.Socket, BootID: m.opt.BootID, Connect: m.opt.ConnectDeadman, Mode: arming.ModeOf,
		FlushLog: m.opt.FlushLog, TellSystem: m.tellSystem,
		Requests: m.requests, Volume: &m.volume, Groups: &m.groups})
}
