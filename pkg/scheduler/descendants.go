package scheduler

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
