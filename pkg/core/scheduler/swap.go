package scheduler

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Groups that may not share a node can block each other: each wants to return to a node that another one occupies, and
// a fallback displaces no group. So they swap nodes together, as a pair or in a ring.
//
// Two groups that exclude each other are never on one node, because all are released first, and none starts until the
// log says that its predecessor has left the node (startsAfter). No group is held twice, which state.Apply enforces as
// in every move. The process terminates, because every group moves to an earlier node in its own list, so none can want
// the exchange reversed.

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

// wantsAway reports whether a group that is staying may fall back now, automatically and on its own.
func (m *model) wantsAway(g *group) bool {
	return len(g.member) > 0 && len(m.units[g.unit].groups) == 1 && g.status == online && g.leave.cause == "" && !g.st.Suspended &&
		g.def.Fallback == cluster.FallbackToHigherPriority && g.st.Override == nil && g.st.Dynamic == 0 && (g.def.FallbackAt == "" || m.dueNow[g.def.FallbackAt])
}

// ring finds the shortest ring of groups in which each wants the next one's node, and the last wants the first one's.
// to holds each group's new node. No group is visited twice, because many groups with the same list would give as many
// paths as there are subsets.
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

// fits reports whether each group could run on its new node, with the rest of the ring on theirs.
func (m *model) fits(ring, to []int) bool {
	for _, i := range ring {
		m.unreserve(&m.groups[i], m.groups[i].holder)
	}
	well := true
	for x, i := range ring {
		o, _ := m.obstacle([]int{i}, to[x], situation{leaving: -1, fallback: true})
		well = well && o.bar == barNone && !m.anyMark([]int{i}, to[x]) && !m.tooDear(&m.groups[i]) &&
			!preferenceWaits(m, []int{i}, m.groups[i].holder, to[x]) && m.sites.fallsBack([]int{i}, &m.groups[i], m.groups[i].holder, to[x])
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
	leaves, pass := make([]leaving, len(ring)), true
	for x, i := range ring {
		g, next := &m.groups[i], &m.groups[ring[(x+1)%len(ring)]]
		leaves[x] = leaving{cause: state.CauseFallback, to: to[x], voluntary: true, timer: g.def.FallbackAt,
			why: m.nodes[to[x]].name + " comes before " + m.nodes[g.holder].name + " in its list, and " + next.def.Name + " leaves it for a better node of its own"}
		if slices.ContainsFunc(ring, func(j int) bool { return m.groups[j].def.FallbackAt != "" }) {
			continue // a timer fires once, so the whole ring goes by it
		}
		pass = passGate(m, ring[x:x+1], &leaves[x]) && pass
	}
	if !pass {
		return
	}
	for _, i := range ring {
		m.unreserve(&m.groups[i], m.groups[i].holder)
	}
	for x, i := range ring {
		m.groups[i].leave = leaves[x]
		m.reserve(&m.groups[i], to[x])
	}
}
