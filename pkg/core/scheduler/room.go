package scheduler

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// A move takes several plans, and between its stop and its start a group holds no node. If the room that it stopped for
// went to another group meanwhile, the move would end where it began. So a move keeps its room, and an optional move
// does not begin while another group may be about to claim that room.

// moversFirst returns the order of placement. Members of different-nodes sets that have stopped in order to move come
// first, so that only a higher tier can take their node.
func moversFirst(m *model) []int {
	if m.sets == 0 {
		return m.order
	}
	var movers, rest []int
	for _, u := range m.order {
		if slices.ContainsFunc(m.units[u].groups, func(i int) bool { return isMover(m, &m.groups[i]) }) {
			movers = append(movers, u)
		} else {
			rest = append(rest, u)
		}
	}
	return append(movers, rest...)
}

func isMover(m *model, g *group) bool {
	in := g.st.Intent
	if len(g.member) == 0 || in == nil || in.To == "" || in.To == in.From || g.status != free && g.status != releasing || !m.ready(g) {
		return false
	}
	return slices.Contains([]state.Cause{state.CauseFallback, state.CauseApart, state.CauseCondition, state.CauseDisk, state.CauseMove, state.CauseDisplaced}, in.Cause)
}

// returnsTooSoon returns what a displaced group waits for before it takes its node back, or "". The group that
// displaced it may be waiting for the same, and would then displace it again.
func returnsTooSoon(m *model, g *group, k int) string {
	if in := g.st.Intent; in == nil || in.Cause != state.CauseDisplaced || in.From != m.nodes[k].name {
		return ""
	}
	for _, i := range stoppedWith(m, g) {
		if o := &m.groups[i]; underWay(m, o) && !m.standsOn(o, g) {
			return "it starts after " + o.def.Name + " is online again"
		}
	}
	for _, mb := range g.member {
		for _, i := range m.setOf[mb.set] {
			if o := &m.groups[i]; o.awaits && m.tierIn(o, mb.set) > mb.tier {
				return "it starts after " + o.def.Name + " has found a node"
			}
		}
	}
	return ""
}

// keepRoom reserves the node that a unit is being released for, as the plan that released it did. A less important
// group could otherwise take the room meanwhile, and the unit would have stopped for nothing.
func keepRoom(m *model, u *unit, p parts) []int {
	members, from, to := slices.Clone(p.wanted), "", ""
	for _, i := range u.groups {
		if g := &m.groups[i]; g.status == releasing && notWanted(g) == "" {
			members = append(members, i)
			if in := g.st.Intent; to == "" && in != nil && in.To != in.From && m.ready(g) {
				from, to = in.From, in.To
			}
		}
	}
	k, ok := m.nodeIdx[to]
	if o := m.override(u); !ok || o != nil && o.Node != to && o.Node != from {
		return nil
	}
	if o, _ := m.obstacle(members, k, situation{leaving: -1, displace: true}); o.bar != barNone {
		return nil
	}
	for _, i := range members {
		m.reserve(&m.groups[i], k)
	}
	return m.displace(choice{node: k, members: members})
}

// contested reports whether an optional move to the node should wait for a group that competes for it.
func contested(m *model, g *group, k int) bool {
	n := &m.nodes[k]
	if len(g.member) == 0 && n.def.Capacity == 0 {
		return false
	}
	for i := range m.groups {
		rival := &m.groups[i]
		excludes := slices.ContainsFunc(g.member, func(mb membership) bool { return m.tierIn(rival, mb.set) >= 0 })
		// A fallback timer fires only once, so its move does not wait for mere capacity.
		crowds := n.def.Capacity > 0 && rival.def.Weight > 0 && g.def.FallbackAt == "" && n.load+g.def.Weight+rival.def.Weight > n.def.Capacity
		if !excludes && !crowds || rival.unit == g.unit || rival.unit < 0 || !inList(rival, k) || !inUse(rival) {
			continue
		}
		if why := claims(m, rival, k, excludes); why != "" {
			m.note(g, "it does not move yet, because "+why+", and "+rival.def.Name+" may then need that node")
			return true
		}
	}
	return false
}

// claims returns what keeps a group from the node only for the moment, or "".
func claims(m *model, g *group, k int, excludes bool) string {
	n := &m.nodes[k]
	if f, soon := m.checks.coming(m.units[g.unit].groups, k); soon && excludes {
		return f.String()
	}
	if g.status != free && g.status != releasing || g.target >= 0 {
		return ""
	}
	if in := g.st.Intent; in != nil && in.To == n.name {
		for _, i := range startedBefore(m, g) {
			if up := &m.groups[i]; underWay(m, up) {
				return up.def.Name + " is not online yet"
			}
		}
	}
	if g.status == free && g.wait != "" && !g.blocked { // it has had its turn in this plan
		for i := range m.groups {
			if o := &m.groups[i]; o.holder == k && o.status == online && o.leave.cause != "" && o.leave.to != k {
				return o.def.Name + " has not left " + n.name + " yet"
			}
		}
	}
	return ""
}

// underWay reports whether the group is stopping or starting, or about to.
func underWay(m *model, g *group) bool {
	for r, inst := range g.insts {
		if inst != nil && inst.Held && m.nodes[g.list[r]].st.Alive() && (inst.State == state.Acquiring || inst.State == state.Releasing) ||
			m.concurrentBar(g, r) == "" && m.ready(g) {
			return true
		}
	}
	return g.status == acquiring || g.status == releasing || g.status == online && g.leave.cause != "" || g.target >= 0 && m.ready(g)
}
