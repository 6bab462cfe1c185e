package scheduler

import (
	"math"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A same-site set is not placed as a whole. One member changes the site, and the others follow it, so a recovery waits
// for nobody. The set is where the operator has placed a member, or else where one has started last. It cannot go to
// and fro: a member leaves only for a site that could take the others, and one that is well only if they would be too.

// anchor returns the site of the members' same-site set, or "". firm means that others should follow there now.
func (s *sites) anchor(members []int) (site string, firm bool) {
	m := s.m
	set := s.sets[m.groups[members[0]].unit]
	if placed := s.placement(set); placed != nil {
		site = m.def.SiteOf(m.override(&m.units[placed.unit]).Node)
		if site != "" && !slices.ContainsFunc(set, func(i int) bool { return s.cannotFollow(&m.groups[i], site, m.groups[i].unit != placed.unit) }) {
			// The others wait for it, so that they do not take its node. A child does not, because it would restart twice.
			k, moving := s.position(placed)
			return site, k >= 0 && s.of[k] == site && !moving || len(placed.parents) > 0
		}
	}
	site, newest := "", uint64(0)
	for _, i := range set {
		g := &m.groups[i]
		k, moving := s.position(g)
		started := g.st.Generation
		if moving {
			started = math.MaxUint64
		}
		if k >= 0 && started > newest {
			site, firm, newest = s.of[k], !moving && g.status != acquiring, started
		}
	}
	return site, firm
}

// placement returns a member of the set that an operator has placed, or nil.
func (s *sites) placement(set []int) *group {
	for _, i := range set {
		if g := &s.m.groups[i]; s.m.override(&s.m.units[g.unit]) != nil {
			return g
		}
	}
	return nil
}

// position returns the node on which a group runs, or to which it is on its way. It is -1 if there is none.
func (s *sites) position(g *group) (node int, moving bool) {
	m := s.m
	switch in := g.st.Intent; {
	case g.status == free && g.target >= 0:
		return g.target, true
	case g.status == free || g.status == releasing:
		if in == nil || in.To == "" || in.To == in.From || notWanted(g) != "" || len(g.st.Tried) > 0 {
			return -1, false
		}
		if k, ok := m.nodeIdx[in.To]; ok && m.nodes[k].bar == barNone {
			return k, true
		}
		return -1, false
	case g.leave.cause != "" && g.leave.to >= 0 && g.leave.to != g.holder:
		return g.leave.to, true
	case g.status == unknown || !g.inst.Held || !m.nodes[g.holder].st.Alive():
		return -1, false
	}
	return g.holder, false
}

// cannotFollow reports whether a group that runs in another site could not run in this one. With well, it would have
// to pass all its conditions there.
func (s *sites) cannotFollow(g *group, site string, well bool) bool {
	m := s.m
	if k, _ := s.position(g); k < 0 || s.of[k] == site {
		return false
	}
	one := []int{g.index}
	return !m.movable(g) || !slices.ContainsFunc(g.list, func(k int) bool {
		if s.of[k] != site {
			return false
		}
		o, _ := m.obstacle(one, k, situation{leaving: -1, healthy: well, picky: well})
		return o.bar == barNone && !avoids(m, one, k)
	})
}

// leftBehind names a group of the members' same-site set that could not follow them to the site.
func (s *sites) leftBehind(members []int, site string, well bool) obstacle {
	m := s.m
	unit := m.groups[members[0]].unit
	for _, i := range s.sets[unit] {
		if g := &m.groups[i]; g.unit != unit && s.cannotFollow(g, site, well) {
			return obstacle{bar: barSiteSet, other: g.def.Name + " of its same-site set could not follow it there"}
		}
	}
	return obstacle{}
}

// apartFromSet reports whether the node is not in the site of the members' same-site set.
func (s *sites) apartFromSet(members []int, k int) bool {
	anchor, _ := s.anchor(members)
	return anchor != "" && anchor != s.of[k]
}

// follow looks for a node for running members whose same-site set is in another site. why is "" if they stay.
func (s *sites) follow(members []int, lead *group, at int) (c choice, why string) {
	m := s.m
	site, firm := s.anchor(members)
	if !firm || site == "" || site == s.of[at] {
		return c, ""
	}
	in := intent{phase: state.PhaseRecover, fallover: lead.def.Fallover, lead: lead, optional: true, site: site}
	if in.fallover == cluster.FalloverBringOffline {
		in.fallover = cluster.FalloverToNextPriority
	}
	why = "its same-site set is in site " + site
	if o := m.override(&m.units[lead.unit]); o != nil && o.Node == m.nodes[at].name {
		m.note(lead, "it stays on "+o.Node+" although "+why+", because an operator has placed it there")
		return c, ""
	}
	if other := s.wouldTurnAway(members, site, at); other != "" {
		m.note(lead, "it stays on "+m.nodes[at].name+" although "+why+", because "+other+" would stop with it, and finds no room beside it")
		return c, ""
	}
	if c = m.choose(members, in, at); c.node < 0 {
		m.note(lead, "it stays on "+m.nodes[at].name+" although "+why+", because "+c.why)
		return c, ""
	}
	if s.wouldBlock(members, c.node) {
		return choice{node: -1}, ""
	}
	return c, why
}

// withSetFirst puts the nodes in the site of the members' set first. The set counts more than a wish to stay apart.
func (s *sites) withSetFirst(members, nodes []int) []int {
	apart := func(k int) bool { return s.apartFromSet(members, k) }
	if s.sets[s.m.groups[members[0]].unit] == nil {
		return nodes
	}
	return append(slices.DeleteFunc(slices.Clone(nodes), apart), slices.DeleteFunc(slices.Clone(nodes), func(k int) bool { return !apart(k) })...)
}

// wouldTurnAway names a group of the set that would stop if the members followed it, and that only other groups keep out of
// their site. Those may come along, and it would start in the site that they have left, again and again.
func (s *sites) wouldTurnAway(members []int, site string, at int) string {
	m := s.m
	for _, i := range members {
		for _, other := range stoppedWith(m, &m.groups[i]) {
			g := &m.groups[other]
			if k, _ := s.position(g); k < 0 || s.of[k] != site || !slices.Equal(s.sets[g.unit], s.sets[m.groups[i].unit]) {
				continue
			}
			if slices.ContainsFunc(g.list, func(k int) bool {
				o, _ := m.obstacle([]int{other}, k, situation{leaving: -1})
				return !s.crosses(at, k) && (o.bar == barExclusion || o.bar == barCapacity)
			}) {
				return g.def.Name
			}
		}
	}
	return ""
}

// wouldBlock reports whether the members would keep a group of their set from the node on which an operator has placed it.
func (s *sites) wouldBlock(members []int, k int) bool {
	m := s.m
	placed := s.placement(s.sets[m.groups[members[0]].unit])
	if placed == nil || m.override(&m.units[placed.unit]).Node != m.nodes[k].name || placed.holder == k {
		return false
	}
	return slices.ContainsFunc(m.def.Dependencies, func(x cluster.Dependency) bool {
		named := func(i int) bool { return slices.Contains(x.Groups(), m.groups[i].def.Name) }
		return x.DifferentNodes != nil && slices.ContainsFunc(m.units[placed.unit].groups, named) && slices.ContainsFunc(members, named)
	})
}
