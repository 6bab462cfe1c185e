package scheduler

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/reconfig"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// A change that interrupts a group's service is an outage for its children. They stop before the node starts the
// change, and start once it has reported completion. Both sides learn this from the changes that the log keeps with the
// instance.

// interrupted reports whether a pending change interrupts the service of a group that has children.
func interrupted(v *state.State, g *group) bool {
	return changing(v, g, func(node string, i *state.Instance) bool {
		untried := slices.ContainsFunc(i.Changes, func(c state.Change) bool { return c.Failed == "" })
		return untried && reconfig.Pending(v, g.def.Name, node).Interrupts()
	})
}

// downByChange reports whether the children of a group must not start yet because of a change.
func downByChange(v *state.State, g *group) bool {
	return interrupted(v, g) || changing(v, g, func(_ string, i *state.Instance) bool { return len(i.FailedApps()) > 0 })
}

// changing reports whether a parent has an instance that satisfies the predicate and has changes that its node can act
// on.
func changing(v *state.State, g *group, is func(node string, i *state.Instance) bool) bool {
	if len(g.children) == 0 || g.st.Suspended {
		return false
	}
	return slices.ContainsFunc(g.def.Nodes, func(node string) bool {
		i := g.st.Instances[node]
		return i != nil && len(i.Changes) > 0 && i.Held && i.State == state.Online && v.Nodes[node].Alive() && is(node, i)
	})
}

// ChangeWaits reports whether the node must delay a group's changes until its children have stopped.
func ChangeWaits(v *state.State, name string) bool {
	m := newModel(v, time.Time{})
	g := &m.groups[m.grpIdx[name]]
	return interrupted(v, g) && slices.ContainsFunc(g.children, func(c int) bool {
		return m.isActive(&m.groups[c]) && !m.groups[c].st.Suspended
	})
}

// StopWaits reports whether a node must delay the stop of a group, because a group that must stop first is running.
// A stop-after target that came online after the group's release had failed does not count. It was started again
// because that stop was over, and nothing would stop it a second time.
func StopWaits(v *state.State, name string) bool {
	m := newModel(v, time.Time{})
	g := &m.groups[m.grpIdx[name]]
	if g.status == stuck && !g.def.Concurrent() {
		g.stopTargets = slices.DeleteFunc(slices.Clone(g.stopTargets), func(i int) bool {
			target := &m.groups[i]
			return !target.def.Concurrent() && target.status == online && target.inst.Since > g.inst.Since
		})
	}
	return (!g.def.Concurrent() || !m.isOnline(g)) && m.stopsBefore(g) != ""
}

// Releases lists all releases that the planner intends, also those that wait for others and so are not in a plan yet.
func Releases(v *state.State, now time.Time) []Decision {
	m := newModel(v, now)
	m.decide()
	m.res.Decisions = nil
	for i := range m.groups {
		g := &m.groups[i]
		if g.leave.cause != "" && (g.status == online || g.status == acquiring) {
			m.decideRelease(g, g.holder, g.inst, &g.leave)
		}
		for r := range g.leaves {
			if g.leaves[r].cause != "" {
				m.decideRelease(g, g.list[r], g.insts[r], &g.leaves[r])
			}
		}
	}
	return m.res.Decisions
}
