package agent

import (
	"github.com/holdfast-ha/holdfast/pkg/agent/watchdog"
)

// Deadman is what the agent needs of its deadman; *deadman.Client is one.
type Deadman = watchdog.Deadman

// openWatchdog wires the package watchdog.
func (m *member) openWatchdog() {
	m.watchdog = watchdog.New(m.Member, watchdog.Needs{StateDir: m.opt.Node.StateDir, Device: m.opt.Node.Deadman.Device,
		BootID: m.opt.BootID, Connect: m.opt.ConnectDeadman, Mode: watchdog.ModeOf,
		FlushLog: m.opt.FlushLog, TellSystem: m.tellSystem,
		Requests: m.requests, Volume: &m.volume, Groups: &m.groups})
}
