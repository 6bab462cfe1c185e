package scheduler

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// Groups that may not share a node can stand in each other's way: each wants to return to the node that another one has, and a fallback
// displaces nobody. So they change places together: two of them, or several in a ring.
//
// Two that exclude each other are never on one node: all of them are released first, and none starts before the log says that the one before has
// left its node (startsAfter). No group is held twice: that is the gate of state.Apply, as in every move. And it comes to an end: everyone gets to
// a node that comes earlier in its own list, so the same exchange cannot be wanted back.

// swaps plans such exchanges among the groups that the plan leaves where they are.
func (m *model) swaps() {
	if m.sets == 0 {
		return
	}
	for _, u := range m.order {
		if g := &m.groups[m.units[u].lead]; m.wantsAway(g) {
			if ring, to := m.ring(g); ring != nil {
				m.exchange(ring, to)
			}
		}
	}
}

// wantsAway reports whether a group that stays may fall back now: by itself, at this time, and alone.
func (m *model) wantsAway(g *group) bool {
	return len(g.member) > 0 && len(m.units[g.unit].groups) == 1 && g.status == online && g.leave.cause == "" && !g.st.Suspended &&
		g.def.Fallback == cluster.FallbackToHigherPriority && g.st.Override == nil && g.st.Dynamic == 0 && (g.def.FallbackAt == "" || m.dueNow[g.def.FallbackAt])
}

// ring looks for the shortest ring of groups that each want the node of the next, the last that of the first; to has the node that each gets. No
// group is looked at twice: with one list for all of many groups there would be as many ways through them as there are subsets.
func (m *model) ring(first *group) (ring, to []int) {
	before := map[int]int{first.index: -1}
	for next := []int{first.index}; len(next) > 0; next = next[1:] {
		last := &m.groups[next[0]]
		for _, k := range last.list {
			if k == last.holder {
				break
			}
			if k == first.holder {
				ring, to = nil, []int{k}
				for i := last.index; i >= 0; i = before[i] {
					ring, to = append(ring, i), append(to, m.groups[i].holder)
				}
				slices.Reverse(ring)
				to = to[:len(ring)] // the first one's own node is where the last one goes
				slices.Reverse(to)
				if m.fits(ring, to) {
					return ring, to
				}
				continue
			}
			by := m.excludedBy(last, &m.nodes[k], false)
			if by < 0 || !m.wantsAway(&m.groups[by]) || m.groups[by].holder != k {
				continue
			}
			if _, seen := before[by]; !seen {
				before[by] = last.index
				next = append(next, by)
			}
		}
	}
	return nil, nil
}

// fits reports whether each could run where it would get, with all the others of the ring in their new places.
func (m *model) fits(ring, to []int) bool {
	for _, i := range ring {
		m.unreserve(&m.groups[i], m.groups[i].holder)
	}
	well := true
	for x, i := range ring {
		o, _ := m.obstacle([]int{i}, to[x], situation{leaving: -1, fallback: true})
		well = well && o.bar == barNone && !m.anyMark([]int{i}, to[x]) && !m.tooDear(&m.groups[i])
		m.reserve(&m.groups[i], to[x])
	}
	for x, i := range ring {
		m.unreserve(&m.groups[i], to[x])
	}
	for _, i := range ring {
		m.reserve(&m.groups[i], m.groups[i].holder)
	}
	return well
}

// exchange lets the groups of a ring leave for their new nodes.
func (m *model) exchange(ring, to []int) {
	for _, i := range ring {
		m.unreserve(&m.groups[i], m.groups[i].holder)
	}
	for x, i := range ring {
		g, next := &m.groups[i], &m.groups[ring[(x+1)%len(ring)]]
		g.leave = leaving{cause: state.CauseFallback, to: to[x], voluntary: true, timer: g.def.FallbackAt,
			why: m.nodes[to[x]].name + " comes before " + m.nodes[g.holder].name + " in its list, and " + next.def.Name + " leaves it for a better node of its own"}
		m.reserve(g, to[x])
	}
}
