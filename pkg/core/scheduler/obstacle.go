package scheduler

import (
	"slices"
	"strconv"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler/replicas"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// bar is the reason why a node cannot take a group. It stays a number until the sentence is needed.
type bar int

const (
	barNone bar = iota
	barUnseen
	barDead
	barSilent
	barServices
	barQuarantined
	barResetting
	barList
	barManual
	barNetwork
	barTried
	barMarked
	barCapacity
	barExclusion
	barHome
	barSpread
	barHere
	barCondition
	barApart
	barPartnerMoves
	barCopy
	barUnready
	barLink
	barSite // only an operator takes it there
	barSiteSet
	barSuspended // a member of its same-node set is suspended; only for requests
)

// nodeBar returns why the node can take no group at all.
func nodeBar(n *state.Node) bar {
	switch {
	case n.Incarnation == 0:
		return barUnseen
	case n.Dead != nil:
		return barDead
	case n.Lost != nil:
		return barSilent
	case !n.Up():
		return barServices
	case n.Quarantined != "":
		return barQuarantined
	case n.Resetting != "":
		return barResetting
	}
	return barNone
}

// obstacle is a bar with the details for its sentence.
type obstacle struct {
	bar       bar
	other     string // a network, a group, or what is wrong with a condition
	condition *cluster.Condition
	copy      replicas.Fitness
	of        *state.Group // whose copy that is
}

// sentence says why the group cannot go to the node.
func (m *model) sentence(g *group, n *node, o obstacle) string {
	switch o.bar {
	case barUnseen:
		return n.name + " has not joined yet"
	case barDead:
		return n.name + " is down"
	case barSilent:
		return n.name + " does not answer, and it is not certain that it is down"
	case barServices:
		return "cluster services of " + n.name + " are " + string(n.st.Services)
	case barQuarantined:
		return n.name + " is quarantined"
	case barResetting:
		return n.name + " is about to be reset"
	case barList:
		return n.name + " is not in the list of " + g.def.Name
	case barManual:
		return "cluster services of " + n.name + " were started manually, so nothing starts there by itself"
	case barNetwork:
		return n.name + " has lost network " + o.other
	case barTried:
		return problem.ReleasedStartFailed + n.name + describeFailure(g.st, n.name)
	case barMarked:
		if k := g.st.Marks[n.name]; k != nil && k.Kind == state.MarkAcquisition {
			return "its start failed on " + n.name
		}
		return "its application failed on " + n.name
	case barCapacity:
		return n.name + " has no room for its weight of " + strconv.Itoa(g.def.Weight) + " (capacity " + strconv.Itoa(n.def.Capacity) + ")"
	case barExclusion:
		return n.name + " runs " + o.other + ", and the two must not run on one node"
	case barHome:
		return n.name + " is not its home node, and its startup policy is OHN"
	case barSpread:
		return n.name + " already runs a group with the startup policy OUDP"
	case barHere:
		return "it runs on " + n.name
	case barCondition, barUnready, barLink:
		return o.other
	case barSite, barSiteSet:
		return n.name + " is in another site, and " + o.other
	case barCopy:
		return replicas.Sentence(o.of, n.name)
	case barApart:
		return n.name + " runs " + o.other + ", and the two stay apart if possible"
	case barPartnerMoves:
		return o.other + " is not online yet, and the two should not be down together"
	}
	return n.name + " can take it"
}

// situation is the purpose of a placement, which decides which bars apply.
type situation struct {
	startup   bool // automatic starts only
	fallback  bool // an optional move: never use marked nodes, displace a group or join a partner; implies picky
	request   bool // the operator requested it, so marks count less
	retry     bool // no node could take it before: likewise
	displace  bool // lower tiers may be displaced
	healthy   bool // healthy members would stop for it, so the node must be ready
	spares    bool // the node must be ready if a group there would be displaced
	leaving   int  // a node that it must leave, or -1
	picky     bool // conditions that are not required bar a node too, if they count for more than tolerates
	tolerates int
	// than, unless nil, holds the findings of another node. Any finding but a failure that it shares bars a node.
	than []finding
	// among, unless nil, names the only nodes on which the disks are known to answer.
	among []string
	// clean, unless nil, names the only nodes that are a way out of a bad link.
	clean []string
	// unasked means that no operator has chosen the node, so the rules of sites apply.
	unasked bool
}

// obstacle says why the unit's wanted members cannot go to the node under the current plan. It ignores marks; see
// marked. It checks the members one by one, so that the sentence can name the group.
func (m *model) obstacle(members []int, k int, s situation) (obstacle, *group) {
	n := &m.nodes[k]
	first := &m.groups[members[0]]
	switch {
	case n.bar != barNone:
		return obstacle{bar: n.bar}, first
	case k == s.leaving:
		return obstacle{bar: barHere}, first
	case n.manual && (s.startup || s.fallback):
		return obstacle{bar: barManual}, first
	case s.among != nil && !contains(s.among, n.name):
		return obstacle{bar: barUnready, other: "its disks are not known to answer on " + n.name}, first
	case s.clean != nil && !contains(s.clean, n.name):
		return obstacle{bar: barLink, other: n.name + " is not known to be better off"}, first
	}
	for _, i := range m.units[first.unit].groups { // the nodes of a set are those common to all lists
		if g := &m.groups[i]; !inList(g, k) {
			return obstacle{bar: barList}, g
		}
	}
	if o, g := copyObstacle(m, first, k); o.bar != barNone && !contains(first.st.Tried, n.name) { // a failed start says more
		return o, g
	}
	for _, i := range members {
		g := &m.groups[i]
		for _, net := range g.nets {
			if n.st.NetworkDown(net) {
				return obstacle{bar: barNetwork, other: net}, g
			}
		}
		if contains(g.st.Tried, n.name) {
			return obstacle{bar: barTried}, g
		}
		if o := diskObstacle(m, g, k); o.bar != barNone {
			return o, g
		}
		if by := m.excludedBy(g, n, s.displace); by >= 0 {
			return obstacle{bar: barExclusion, other: m.groups[by].def.Name}, g
		}
	}
	if m.overload(members, k) > 0 {
		return obstacle{bar: barCapacity}, first
	}
	if s.startup && first.def.Startup == cluster.OnlineUsingDistribution && n.spread > 0 {
		return obstacle{bar: barSpread}, first
	}
	if s.fallback || s.healthy || s.spares && m.displacedTier(members, k) >= 0 {
		if why := unreadyFor(m, members, k); why != "" {
			return obstacle{bar: barUnready, other: why}, first
		}
	}
	if s.fallback {
		if r := shunnedLink(m, members, k); r != nil {
			return obstacle{bar: barLink, other: r.What}, first
		}
		if o := m.pairs.obstacle(members, k); o.bar != barNone {
			return o, first
		}
	}
	if s.unasked {
		if o := m.sites.obstacle(members, k); o.bar != barNone {
			return o, first
		}
	}
	return m.checks.obstacle(members, k, s) // last, so that barCondition means that nothing else is in the way
}

func inList(g *group, k int) bool {
	return slices.Contains(g.list, k)
}

// excludedBy finds a group on the node that g must not share it with, or returns -1. If displace is set, movable groups
// of a lower tier are ignored.
func (m *model) excludedBy(g *group, n *node, displace bool) int {
	for _, mb := range g.member {
		o := n.inSet[mb.set]
		if o < 0 || &m.groups[o] == g {
			continue
		}
		if other := &m.groups[o]; other.status == free && g.status == free && m.standsOn(other, g) {
			continue // only planned, and waiting for g, so it must not block g
		}
		if displace && m.rankIn(&m.groups[o], mb.set) < mb.tier && m.canEvict(&m.groups[o], g) {
			continue
		}
		return o
	}
	return -1
}

// canEvict reports whether low, with its same-node set, may be released to make room for high. The cluster must be
// allowed to touch all of them, and high must depend on none.
func (m *model) canEvict(low, high *group) bool {
	for _, i := range m.units[low.unit].groups {
		if o := &m.groups[i]; o.status != free && !m.movable(o) || m.standsOn(high, o) {
			return false
		}
	}
	return true
}

// standsOn reports whether g needs other online before it starts, directly or through others.
func (m *model) standsOn(g, other *group) bool {
	return slices.Contains(startedBefore(m, g), other.index)
}

// ready reports whether everything that the group needs before it starts is online and stays so.
func (m *model) ready(g *group) bool {
	for _, list := range [2][]int{g.parents, g.targets} {
		for _, i := range list {
			if up := &m.groups[i]; !m.servesSoon(up) {
				return false
			}
		}
	}
	return true
}

// rankIn returns the tier that must be exceeded to displace a group: its own, or that of a child that would stop with
// it.
func (m *model) rankIn(g *group, set int) int {
	tier := m.tierIn(g, set)
	for _, c := range descendants(m, g) {
		if ch := &m.groups[c]; inUse(ch) {
			tier = max(tier, m.tierIn(ch, set))
		}
	}
	return tier
}

func (m *model) tierIn(g *group, set int) int {
	for _, mb := range g.member {
		if mb.set == set {
			return mb.tier
		}
	}
	return -1
}

// movable reports whether the cluster may release the group where it is.
func (m *model) movable(g *group) bool {
	return !g.st.Suspended && (g.status == online || g.status == acquiring || g.status == free || g.status == releasing)
}
