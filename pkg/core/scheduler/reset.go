package scheduler

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// A reset ends all that runs on a node, so by default it is used only where it ends an outage and begins none.
//
// Safety. This file only chooses when to ask for a reset. The group is freed by the proof of the node's death, as always.

// wantsReset reports whether the failed release of an instance on node k is a reason to reset that node.
func (m *model) wantsReset(g *group, k int, inst *state.Instance) bool {
	if g.def.OnReleaseFailure != cluster.OnReleaseFailureAuto {
		return g.def.OnReleaseFailure == cluster.OnReleaseFailureReset
	}
	return !g.def.Concurrent() && m.isDown(g, inst) && m.isWanted(g, k, inst) && m.hasRefuge(g, k) && m.canSpare(k)
}

// isDown reports whether the clients of a group that could not be released get no service from it.
func (m *model) isDown(g *group, inst *state.Instance) bool {
	return inst.Down || slices.Contains([]state.Cause{state.CauseFailure, state.CauseNetwork, state.CauseDisk, state.CauseCopy}, inst.Cause) ||
		slices.ContainsFunc(g.parents, func(p int) bool { return m.groups[p].status == free && !m.isOnline(&m.groups[p]) })
}

// isWanted reports whether the group is to start again once it is free.
func (m *model) isWanted(g *group, k int, inst *state.Instance) bool {
	n := m.nodes[k].st
	parked := n.Services == state.ServicesStopping && n.StopMode != state.StopMove
	return !g.st.Offline && !parked && inst.Cause != state.CauseOffline && inst.Cause != state.CauseStop && g.def.Fallover != cluster.FalloverBringOffline &&
		!slices.ContainsFunc(g.parents, func(p int) bool { return m.groups[p].st.Offline })
}

// hasRefuge reports whether a node other than k is ready for the group.
func (m *model) hasRefuge(g *group, k int) bool {
	members := []int{g.index}
	return slices.ContainsFunc(g.list, func(other int) bool {
		if other == k || m.nodes[other].bar != barNone || unreadyFor(m, members, other) != "" {
			return false
		}
		o, _ := m.obstacle(members, other, situation{leaving: -1})
		return o.bar == barNone
	})
}

// canSpare reports whether node k has nothing that an operator is working on, and whether the others keep a majority
// without it.
func (m *model) canSpare(k int) bool {
	name := m.nodes[k].name
	for i := range m.groups {
		g := &m.groups[i]
		if inst := g.st.Instances[name]; inst != nil && inst.Held && (g.st.Suspended || inst.State == state.Unmanaged) {
			return false
		}
	}
	votes, left := len(m.def.Nodes), 0
	for _, other := range m.v.NodeNames() {
		if other != name && m.v.Node(other).Alive() {
			left++
		}
	}
	if votes%2 == 0 && len(m.def.Repositories) > 0 && !slices.ContainsFunc(m.v.Concerns, func(r concern.Raised) bool {
		return r.Code == problem.VolumeUnreached.Code && r.Node != name
	}) {
		votes, left = votes+1, left+1
	}
	return 2*left > votes
}
