package daemon

import (
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/events"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// openScripts wires up package events.
func (m *member) openScripts() (err error) {
	m.scripts, err = events.New(m.Member, events.Needs{Cluster: m.id.ClusterName, Boot: m.opt.BootID, StateDir: m.opt.Node.StateDir, LogDir: m.opt.Node.LogDir, Run: m.opt.Runner.Run,
		Unfinished: func(s executor.Scope) error {
			if err := m.opt.Runner.Blocked(s); err != nil {
				return err
			}
			if at := m.opt.Runner.Unfinished(s); len(at) > 0 {
				return fmt.Errorf("the %s command around an event of group %s has not ended", at[0].Op, s.Group)
			}
			return nil
		},
		Ran: func(failed bool) {
			m.opt.Metrics.ExecutorRun("event")
			if failed {
				m.opt.Metrics.ExecutorFailed("event")
			}
		}})
	return err
}
