package scheduler

import (
	"cmp"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// sites says what the sites mean for a plan: in which order they are tried, and which a group may not enter by itself.
// Without sites it changes nothing.
type sites struct {
	m    *model
	of   []string      // by node; nil without sites
	sets map[int][]int // by unit: the groups of its same-site set, in the set's order
}

func (s *sites) index() {
	d := s.m.def
	if len(d.Sites) == 0 {
		return
	}
	s.sets = map[int][]int{}
	for i := range d.Nodes {
		s.of = append(s.of, d.SiteOf(d.Nodes[i].Name))
	}
	for i := range d.Dependencies {
		var set []int
		for _, name := range d.Dependencies[i].SameSite {
			if g, ok := s.m.grpIdx[name]; ok && s.m.groups[g].unit >= 0 {
				set = append(set, g)
			}
		}
		for _, g := range set {
			s.sets[s.m.groups[g].unit] = set
		}
	}
}

func (s *sites) crosses(from, to int) bool { return s.of != nil && s.of[from] != s.of[to] }

// own returns the site in which the group is held, or else that in which it was online last.
func (s *sites) own(g *group) string {
	if g.holder >= 0 {
		return s.of[g.holder]
	}
	return s.m.def.SiteOf(g.st.RanOn)
}

// order sorts nodes by their sites, and leaves none out. afresh means that nothing has failed.
func (s *sites) order(members []int, lead *group, nodes []int, afresh bool) []int {
	if s.of == nil {
		return nodes
	}
	d := s.m.def
	anchor, _ := s.anchor(members)
	first := []string{anchor}
	if tried := lead.st.Tried; len(tried) > 0 {
		first = append(first, d.SiteOf(tried[len(tried)-1]))
	}
	if in := lead.st.Intent; in != nil && lead.status == free {
		first = append(first, d.SiteOf(in.To))
	}
	if afresh && lead.def.SitePolicy == cluster.PreferPrimarySite {
		first = append(first, d.SiteOf(lead.def.Nodes[0]))
	}
	if !afresh {
		first = append(first, s.dueAtOnce(members, lead)...)
	}
	if !afresh || lead.def.SitePolicy == cluster.OnEitherSite || d.WaitsAtSiteFailure(lead.def.Name) {
		first = append(first, s.own(lead))
	}
	rank := func(k int) int {
		if at := slices.Index(first, s.of[k]); at >= 0 && s.of[k] != "" {
			return at
		}
		return len(first)
	}
	return slices.SortedStableFunc(slices.Values(nodes), func(a, b int) int { return cmp.Compare(rank(a), rank(b)) })
}

// dueAtOnce lists the sites to which the group would fall back as soon as it had started in its own. It goes there
// directly, and is not interrupted twice.
func (s *sites) dueAtOnce(members []int, lead *group) (due []string) {
	from := slices.IndexFunc(lead.list, func(k int) bool { return s.of[k] == s.own(lead) })
	for _, k := range lead.list {
		if from >= 0 && lead.def.FallbackAt == "" && s.crosses(lead.list[from], k) && s.fallsBack(members, lead, lead.list[from], k) {
			due = append(due, s.of[k])
		}
	}
	return due
}

// homeFirst returns the group's list with the nodes of its home node's site first.
func (s *sites) homeFirst(g *group) []int {
	if s.of == nil {
		return g.list
	}
	away := func(k int) bool { return s.crosses(g.list[0], k) }
	return append(slices.DeleteFunc(slices.Clone(g.list), away), slices.DeleteFunc(slices.Clone(g.list), func(k int) bool { return !away(k) })...)
}

// homes returns the nodes on which a group with the startup policy OHN may start. One that may run in either site has
// a home in each, and so has one whose same-site set has chosen a site.
func (s *sites) homes(members []int, lead *group) (nodes []int) {
	anchor, _ := s.anchor(members)
	for _, k := range lead.list {
		if !slices.ContainsFunc(nodes, func(home int) bool { return !s.crosses(home, k) }) {
			nodes = append(nodes, k)
		}
	}
	return slices.DeleteFunc(nodes, func(k int) bool {
		return k != lead.list[0] && lead.def.SitePolicy != cluster.OnEitherSite && (anchor == "" || s.of[k] != anchor || s.needsRoom(members, k))
	})
}

// obstacle says why the cluster does not take the members to the node's site by itself.
func (s *sites) obstacle(members []int, k int) obstacle {
	if s.of == nil {
		return obstacle{}
	}
	first, site := &s.m.groups[members[0]], s.of[k]
	if anchor, _ := s.anchor(members); site != "" && (site == s.own(first) || site == anchor && !(s.waits(members, site) && s.needsRoom(members, k))) {
		return obstacle{}
	}
	if o := s.leftBehind(members, site, first.status == online && first.leave.cause == ""); o.bar != barNone {
		return o
	}
	if s.waits(members, site) {
		return obstacle{bar: barSite, other: "only an operator takes it out of site " + s.own(first) + " (SITE_POLICY_FAILURE_ACTION=notify)"}
	}
	return obstacle{}
}

// needsRoom reports whether the members cannot have the node as things are. Those whom only their same-site set lets
// there must not make room: that could stop the very group that they follow, and the two would take turns for ever.
func (s *sites) needsRoom(members []int, k int) bool {
	o, _ := s.m.obstacle(members, k, situation{leaving: -1})
	return o.bar != barNone
}

// waits reports whether the members need an operator's command to enter the site.
func (s *sites) waits(members []int, site string) bool {
	m := s.m
	placed := slices.DeleteFunc(slices.Clone(members), func(i int) bool { return s.own(&m.groups[i]) == "" })
	return len(placed) > 0 && m.def.WaitsAtSiteFailure(m.groups[members[0]].def.Name) &&
		!slices.ContainsFunc(placed, func(i int) bool { return s.invited(&m.groups[i], site) })
}

// invited reports whether something other than a failure leads the group to the site.
func (s *sites) invited(g *group, site string) bool {
	inSite := func(node string) bool { return node != "" && s.m.def.SiteOf(node) == site }
	switch in := g.st.Intent; {
	case s.own(g) == site, g.leave.cause == state.CauseStopMove, slices.ContainsFunc(g.st.Tried, inSite):
		return true
	case g.status != free:
		return false
	case g.st.Phase == state.PhaseRequest, in != nil && (in.Cause == state.CauseStopMove || inSite(in.To)):
		return true
	}
	return g.st.Phase == state.PhaseStart && slices.ContainsFunc(g.list, func(k int) bool { return s.of[k] == s.own(g) && s.m.nodes[k].st.Up() })
}

// awaited returns the site in which a free group could start, if only an operator's command is missing.
func (s *sites) awaited(g *group) (site string) {
	m := s.m
	if s.of == nil || g.def.Concurrent() || g.status != free || g.target >= 0 || g.st.Offline || g.st.Suspended || g.st.Phase == state.PhaseParked ||
		m.leader(&m.units[g.unit]).def.Fallover == cluster.FalloverBringOffline {
		return ""
	}
	members := []int{g.index}
	m.lenient = patient
	defer func() { m.lenient = strict }()
	for _, k := range g.list {
		if o, _ := m.obstacle(members, k, situation{leaving: -1, displace: true}); o.bar != barNone || m.marked(members, k, true) == marked {
			continue
		}
		if s.obstacle(members, k).bar == barSite {
			site = cmp.Or(site, s.of[k])
		} else if g.st.Phase != state.PhaseError {
			return "" // it waits for something else
		}
	}
	return site
}

// fallsBack reports whether the policies take running members from one node to another.
func (s *sites) fallsBack(members []int, lead *group, from, to int) bool {
	m := s.m
	if !m.def.FallsBack(lead.def, m.nodes[from].name, m.nodes[to].name) || s.crosses(from, to) && m.def.WaitsAtSiteFailure(lead.def.Name) {
		return false
	}
	set := s.sets[lead.unit]
	if set == nil || !s.crosses(from, to) {
		return true
	}
	// A member that is about to start could call the set back at once.
	starting := func(i int) bool {
		g := &m.groups[i]
		return g.unit != lead.unit && g.status != online && notWanted(g) == ""
	}
	return m.groups[set[0]].unit == lead.unit && s.placement(set) == nil && !slices.ContainsFunc(set, starting) && s.leftBehind(members, s.of[to], true).bar == barNone
}

// keeps reports whether a group stays in its site rather than move apart from another.
func (s *sites) keeps(lead *group, from, to int) bool {
	return s.crosses(from, to) && (s.sets[lead.unit] != nil || s.m.def.WaitsAtSiteFailure(lead.def.Name))
}

// words completes the reason for a node that is in another site than the group was.
func (s *sites) words(lead *group, k int) string {
	if s.of == nil || s.of[k] == "" || s.own(lead) == "" || s.own(lead) == s.of[k] {
		return ""
	}
	return ", in site " + s.of[k]
}
