package agent

import (
	"github.com/holdfast-ha/holdfast/pkg/agent/watchdog"
)

// Deadman is the agent's interface to its deadman. *deadman.Client implements it.
type Deadman = watchdog.Deadman

// openWatchdog wires up package watchdog.
func (m *member) openWatchdog() {
	m.watchdog = watchdog.New(m.Member, watchdog.Needs{StateDir: m.opt.Node.StateDir, Device: m.opt.Node.Deadman.Device,
		BootID: m.opt.BootID, Connect: m.opt.ConnectDeadman, Mode: watchdog.ModeOf,
		FlushLog: m.opt.FlushLog, TellSystem: m.tellSystem,
		Requests: m.requests, Volume: &m.volume, Groups: &m.groups})
}
