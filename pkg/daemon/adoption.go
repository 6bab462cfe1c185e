package daemon

import (
	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/adoption"
)

// newAdoption wires up package adoption.
func newAdoption(m *member) *adoption.Adoption {
	return adoption.New(m.Member, adoption.Needs{Worker: m.worker, Node: adopter{m}, Root: m.opt.Root})
}

// adopter implements adoption.Node.
type adopter struct{ m *member }

func (a adopter) Guarded() bool { return a.m.watchdog.Deadman() != nil }

func (a adopter) Forget(group string, unwanted bool) bool {
	g := a.m.groups.Get(group)
	if g.Job != "" {
		return false
	}
	if g.Known.Started == 0 {
		g.SeenAt, g.Known.Unwanted = 0, unwanted
	}
	return true
}

func (a adopter) Stopped(group string) bool {
	g := a.m.groups.Get(group)
	return g.Seen() == nodeplan.SeenStopped || g.Known.StopFailed
}
