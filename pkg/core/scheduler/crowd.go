package scheduler

import (
	"cmp"
	"slices"
)

// A group that fits on no node takes the room of groups with a lower priority. They are released like any displaced
// group, and it starts after them. They cannot take the room back, because their priority stays lower.

// A yielder is a unit on a node that could give its room up.
type yielder struct{ group, weight, priority int }

// overload returns by how much the members would exceed the node's capacity.
func (m *model) overload(members []int, k int) int {
	n, weight := &m.nodes[k], 0
	if n.def.Capacity == 0 {
		return 0
	}
	for _, i := range members {
		weight += m.groups[i].def.Weight
		for _, mb := range m.groups[i].member { // displaced groups make room
			if o := n.inSet[mb.set]; o >= 0 && o != i && m.plannedOn(&m.groups[o], k) {
				weight -= m.groups[o].def.Weight
			}
		}
	}
	if weight <= 0 {
		return 0
	}
	return max(0, n.load+weight-n.def.Capacity)
}

// crowdIn chooses the node where the fewest must yield, and of those the one where they matter least.
func (m *model) crowdIn(members []int, choose func() choice) (best choice) {
	best.node = -1
	for k := range m.nodes {
		out := m.yielders(members, k)
		if out == nil || best.node >= 0 && cmp.Or(cmp.Compare(len(out), len(best.yield)), cmp.Compare(highest(out), highest(best.yield))) >= 0 {
			continue
		}
		room := 0
		for _, y := range out {
			room += y.weight
		}
		m.nodes[k].load -= room
		if c := choose(); c.node == k {
			best, best.yield = c, out
		}
		m.nodes[k].load += room
	}
	return best
}

func highest(list []yielder) int {
	return slices.MaxFunc(list, func(a, b yielder) int { return cmp.Compare(a.priority, b.priority) }).priority
}

// yielders returns the fewest units that make room for the members on a node, or nil if none must or too few can.
func (m *model) yielders(members []int, k int) []yielder {
	need := m.overload(members, k)
	if need == 0 {
		return nil
	}
	var all, best []yielder
	for u := range m.units {
		if y := m.yielderOn(&m.units[u], members, k); y.weight > 0 {
			all = append(all, y)
		}
	}
	slices.SortStableFunc(all, func(a, b yielder) int {
		return cmp.Or(cmp.Compare(b.weight, a.weight), cmp.Compare(a.priority, b.priority))
	})
	for len(all) > 0 { // the heaviest are the fewest; then the same without the most important of them
		n, room := 0, 0
		for ; n < len(all) && room < need; n++ {
			room += all[n].weight
		}
		if room < need || best != nil && n > len(best) {
			break
		}
		best = slices.Clone(all[:n])
		all = slices.DeleteFunc(all, func(y yielder) bool { return y.priority >= highest(best) })
	}
	return best
}

// yielderOn has no weight unless the unit may yield. Between members of a different-nodes set, only the tier decides.
func (m *model) yielderOn(u *unit, members []int, k int) (y yielder) {
	rank := m.groups[members[0]].priority
	for _, i := range members {
		rank = max(rank, m.groups[i].priority)
	}
	y.priority = m.groups[u.groups[0]].priority
	for _, i := range u.groups {
		low := &m.groups[i]
		if y.priority = max(y.priority, low.priority); y.priority >= rank || slices.Contains(members, i) {
			return yielder{}
		} else if !m.plannedOn(low, k) {
			continue
		}
		for _, j := range members {
			if high := &m.groups[j]; !m.canEvict(low, high) || slices.ContainsFunc(high.member, func(mb membership) bool { return m.tierIn(low, mb.set) >= 0 }) {
				return yielder{}
			}
		}
		y.group, y.weight = i, y.weight+low.def.Weight
	}
	return y
}

// obstacleOrCrowded is obstacle for a group that has no other node. crowds means that others would have to yield.
func (m *model) obstacleOrCrowded(members []int, k int, s situation) (o obstacle, of *group, crowds bool) {
	if o, of = m.obstacle(members, k, s); o.bar == barCapacity && m.yielders(members, k) != nil {
		over := m.overload(members, k)
		m.nodes[k].load -= over
		o, of = m.obstacle(members, k, s)
		m.nodes[k].load += over
		crowds = true
	}
	return o, of, crowds
}
