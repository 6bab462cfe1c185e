package scheduler

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// A group's dependants stop before it moves, and until its own release the log does not record the move. So each plan
// must arrive at the move anew. If it saw the dependants as stopped, it would place them, or give their room to others,
// and that could call the move off. They would then start, the move would be due again, and so on without end.
//
// Therefore groups are placed as if the paused dependants still ran. Only placement is deceived. Releases and starts
// are decided on the true state, and a paused group is not started at all.

// arrange decides where each group goes, and which groups stop with others.
func arrange(m *model) {
	step := func() {
		m.occupy()   // loads and exclusions from groups that stay
		m.place()    // a node for each group that needs or wants one
		m.swaps()    // groups that can fall back only by swapping nodes
		m.together() // groups that must stop because another stops
	}
	var resumed []int // the move that they stopped for is off for a real reason
	for {
		pauses := findPauses(m, resumed)
		if len(pauses) == 0 {
			step()
			return
		}
		groups, nodes, res := slices.Clone(m.groups), cloneNodes(m.nodes), m.res
		for _, p := range pauses {
			pretendOnline(m, &m.groups[p.group], p.since)
		}
		step()
		known := len(resumed)
		for _, p := range pauses {
			if !slices.ContainsFunc(pauses, func(o pause) bool { return o.group == p.group && m.isStopping(&m.groups[o.by]) }) {
				resumed = append(resumed, p.group)
			}
		}
		if len(resumed) == known {
			for _, p := range pauses {
				endPretence(&m.groups[p.group], &groups[p.group], &m.groups[p.by])
			}
			return
		}
		m.groups, m.nodes, m.res = groups, nodes, res
	}
}

func cloneNodes(nodes []node) []node {
	out := slices.Clone(nodes)
	for k := range out {
		out[k].inSet = slices.Clone(out[k].inSet)
	}
	return out
}

// A pause says that a group may have stopped so that another can stop. since is the log index at which the group that
// may be about to move came online; what stopped earlier did not stop for this move.
type pause struct {
	group, by int
	since     uint64
}

// findPauses follows the order of stops from each group that runs and need not leave.
func findPauses(m *model, resumed []int) (out []pause) {
	seen := map[int]bool{}
	var visit func(by *group, since uint64)
	visit = func(by *group, since uint64) {
		for _, list := range [3][]int{by.children, by.stopTargets, by.requirers} {
			for _, i := range list {
				g := &m.groups[i]
				paused := !slices.Contains(resumed, i) && slices.ContainsFunc(g.list, func(k int) bool { return pausedOn(m, g, k, since) })
				if paused {
					out = append(out, pause{group: i, by: by.index, since: since})
				}
				if !seen[i] && (paused || g.def.Concurrent()) { // other running groups are visited anyway
					seen[i] = true
					visit(g, since)
				}
			}
		}
	}
	for i := range m.groups {
		if g := &m.groups[i]; g.status == online && g.leave.cause == "" {
			visit(g, g.inst.Since)
		}
	}
	return out
}

// pausedOn reports whether the group has stopped on the node for the sake of another after a log index, or is stopping.
func pausedOn(m *model, g *group, k int, since uint64) bool {
	n := &m.nodes[k]
	inst, in := g.st.Instances[n.name], g.st.Intent
	switch {
	case inst == nil || inst.Since <= since || inst.State != state.Offline && inst.State != state.Releasing || n.bar != barNone || notWanted(g) != "":
		return false
	case g.def.Concurrent():
		return !contains(g.st.OfflineOn, n.name)
	}
	return (g.status == free || g.status == releasing) && in != nil && in.From == n.name &&
		(in.Cause == state.CauseParent || in.Cause == state.CauseDependency || in.Cause == state.CauseCondition && in.To == in.From)
}

// pretendOnline puts a paused group back where it ran.
func pretendOnline(m *model, g *group, since uint64) {
	if g.paused {
		return
	}
	g.paused, g.insts, g.leaves = true, slices.Clone(g.insts), slices.Clone(g.leaves)
	for r, k := range g.list {
		if !pausedOn(m, g, k, since) {
			continue
		}
		n := &m.nodes[k]
		inst := &state.Instance{State: state.Online, Held: true, Incarnation: n.st.Incarnation, Since: g.st.Instances[n.name].Since}
		if g.def.Concurrent() {
			g.insts[r] = inst
		} else {
			g.status, g.holder, g.inst = online, k, inst
		}
	}
}

// endPretence gives a paused group its true status. Only its instances that still run are left to be released.
func endPretence(g, truth, by *group) {
	if !g.paused {
		return
	}
	for r := range g.leaves {
		if g.insts[r] != truth.insts[r] {
			g.leaves[r] = leaving{}
		}
	}
	leaves := g.leaves
	*g = *truth
	g.leaves, g.blocked, g.wait = leaves, true, "it starts after "+by.def.Name+" has stopped"
	if slices.Contains(g.parents, by.index) {
		g.wait = "it starts after its parent " + by.def.Name + " is online"
	}
}
