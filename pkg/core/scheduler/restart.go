package scheduler

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// admitRestart decides whether a group's applications, or one of them, can be restarted in place.
func (m *model) admitRestart(c *state.RestartGroup) Admission {
	name := c.Group
	return m.admitTouch(name, func(g *group) Admission {
		switch {
		case len(g.def.Applications) == 0:
			return refused("group ", name, " has no application that could be restarted")
		case c.Application != "" && !slices.Contains(g.def.Applications, c.Application):
			return refused("group ", name, " has no application ", c.Application)
		case g.def.Concurrent() && m.isOnline(g), g.status == online && g.leave.cause == "":
			return Admission{}
		case !m.isActive(g) && !m.isUnknown(g):
			return refused("group ", name, " cannot be restarted, because it is not online; to start it: clmgr online resource_group ", name)
		case g.holder < 0 || m.isUnknown(g):
			return refused("it is not known whether group ", name, " runs, because its node does not answer")
		}
		word := string(m.v.Shown(name, m.nodes[g.holder].name).State)
		if g.leave.cause != "" {
			word = "about to stop"
		}
		return refused("group ", name, " is ", word, " on ", m.nodes[g.holder].name, "; try again when that has ended")
	})
}
