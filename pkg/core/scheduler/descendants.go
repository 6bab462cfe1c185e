package scheduler

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// reachable lists the groups that can be reached from g along the edges, the nearest first. It visits each once,
// because parents that share children give far more paths than groups.
func reachable(m *model, g *group, edges func(*group) [3][]int) []int {
	var out []int
	var seen []bool
	for at := 0; ; at++ {
		for _, list := range edges(g) {
			for _, i := range list {
				if seen == nil {
					seen = make([]bool, len(m.groups))
				}
				if !seen[i] {
					seen[i], out = true, append(out, i)
				}
			}
		}
		if at == len(out) {
			return out
		}
		g = &m.groups[out[at]]
	}
}

// stoppedWith lists the groups that must be offline before g stops, directly or through others.
func stoppedWith(m *model, g *group) []int {
	return reachable(m, g, func(x *group) [3][]int { return [3][]int{x.children, x.stopTargets, x.requirers} })
}

// startedBefore lists the groups that must be online before g starts, directly or through others.
func startedBefore(m *model, g *group) []int {
	return reachable(m, g, func(x *group) [3][]int { return [3][]int{x.parents, x.targets, x.requires} })
}

// descendants lists the children of g and theirs, but not those below a group that is not meant to run.
func descendants(m *model, g *group) []int {
	return reachable(m, g, func(x *group) [3][]int {
		if x != g && !inUse(x) {
			return [3][]int{}
		}
		return [3][]int{x.children}
	})
}

// inUse reports whether the group is held or should be.
func inUse(g *group) bool { return g.status != free || notWanted(g) == "" }

// keptByChild reports whether a child was to stop before these groups and could not. It may still use them, so they do
// not leave for a mere wish, such as a move or a fallback. A recovery does not ask.
func keptByChild(m *model, members []int) bool {
	failed := func(i *state.Instance) bool {
		return i != nil && i.Held && i.Cause == state.CauseParent && (i.State == state.Error || i.Retry)
	}
	for _, i := range members {
		g := &m.groups[i]
		for _, c := range descendants(m, g) {
			if ch := &m.groups[c]; !ch.st.Suspended && (ch.status != unknown && failed(ch.inst) || slices.ContainsFunc(ch.insts, failed)) {
				m.note(g, "it stays on "+m.nodes[g.holder].name+", because its child "+ch.def.Name+" could not be stopped")
				return true
			}
		}
	}
	return false
}
