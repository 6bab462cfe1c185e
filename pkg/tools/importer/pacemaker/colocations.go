package pacemaker

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/tools/importer/pacemaker/cib"
)

// colocations merges the blocks that share a node, and finds the units that keep apart.
type colocations struct{ *translation }

// A colocation is one of the CIB's, with its blocks.
type colocation struct {
	*cib.Colocation
	dependent, primary *block
}

// A separation keeps one unit off the node of another.
type separation struct {
	element            *cib.Element
	dependent, primary *unit
	mandatory          bool
}

func (t colocations) apply() {
	var together, wishes, apart []colocation
	for i := range t.cib.Colocations {
		c := colocation{Colocation: &t.cib.Colocations[i]}
		c.dependent, c.primary = t.block(c.Dependent.Resource), t.block(c.Primary.Resource)
		switch {
		case t.settledAlone(c):
		case c.Score < 0:
			apart, c.dependent.unit.avoids = append(apart, c), true
		case c.Score == cib.Infinity || c.primary.Promotable && c.Primary.Role == cib.Promoted && !c.dependent.everywhere:
			together = append(together, c)
		default:
			wishes = append(wishes, c)
		}
	}
	confineClones(together)
	for _, c := range together {
		t.keepTogether(c)
	}
	followNodes(t.blocks)
	for _, c := range wishes {
		t.grantWish(c)
	}
	t.listUnits()
	for _, c := range apart {
		t.keepApart(c)
	}
	for _, c := range together {
		u, own := c.primary.unit, c.primary.allowed.without(c.primary.unpromotable)
		if u == c.dependent.unit && own != u.nodes && !c.dependent.allowed.covers(own) {
			t.log.remark(c.Element, c.dependent, "they form one group, so %s no longer runs alone on %s", c.primary.ID, t.nodes.say(own.without(u.nodes)))
		}
	}
}

// settledAlone deals with the colocations that join or part no units.
func (t colocations) settledAlone(c colocation) bool {
	switch {
	case c.Score == 0:
		t.log.remark(c.Element, c.dependent, "Pacemaker ignores it, because its score is 0")
	case c.dependent.idle() || c.primary.idle() && (c.Score < cib.Infinity || !c.primary.everywhere):
		t.log.remark(c.Element, c.dependent, "left out, because fence devices and conditions are not placed")
	case c.NodeAttribute != "":
		t.refuse(c.dependent, c.Element, "it compares the node attribute %s, but Holdfast keeps groups only on the same node or on different ones", c.NodeAttribute)
	default:
		return false
	}
	return true
}

// single reports whether an end of a colocation is on one node only. A DRBD resource without a role means its primary,
// because nothing can use a secondary.
func single(b *block, role cib.Role) bool {
	if b.Promotable {
		return role == cib.Promoted || role == "" && b.members[0].kind == mirror
	}
	return !b.everywhere
}

// confineClones finds the clones that have only one instance, because they must run with something that has one.
func confineClones(together []colocation) {
	followers := map[*block][]*block{}
	var confined []*block
	for _, c := range together {
		followers[c.primary] = append(followers[c.primary], c.dependent)
		if !c.primary.idle() && single(c.primary, c.Primary.Role) && (!c.primary.Promotable || c.Primary.Role == cib.Promoted) {
			confined = append(confined, c.dependent)
		}
	}
	for i := 0; i < len(confined); i++ {
		if b := confined[i]; b.everywhere && b.Kind == cib.Clone {
			b.everywhere, confined = false, append(confined, followers[b]...)
		}
	}
}

func (t colocations) keepTogether(c colocation) {
	d, p := c.dependent, c.primary
	d.dependent = d.dependent || d != p
	standbys := func(b *block, role cib.Role) bool { return b.Promotable && role != cib.Promoted }
	switch {
	case d == p:
		t.log.remark(c.Element, d, "")
	case p.Promotable && c.Primary.Role == cib.Unpromoted:
		t.refuse(d, c.Element, "it places %s with a standby, but Holdfast places groups only with the primary", d.ID)
	case p.everywhere:
		d.unit.follows, d.unit.needs = append(d.unit.follows, p), append(d.unit.needs, p)
		t.log.remark(c.Element, d, followChange(d, p))
	case standbys(p, c.Primary.Role) && (p.members[0].kind != mirror || d.everywhere || standbys(d, c.Dependent.Role)):
		d.unit.nodes &= p.allowed
		d.unit.needs = append(d.unit.needs, p)
		t.log.remark(c.Element, d, "%s runs on the nodes of %s, even on one whose instance has failed", d.ID, p.ID)
	case standbys(d, c.Dependent.Role):
		d.unit.needs = append(d.unit.needs, p)
		t.refuse(d, c.Element, "it confines all instances of %s to one node, as stacked DRBD does, but a standby runs on each node of its group", d.ID)
	default:
		merge(d.unit, p.unit)
		t.log.remark(c.Element, d, mergeChange(c))
	}
}

func followChange(dependent, clone *block) string {
	if dependent.everywhere && !clone.idle() {
		return "both run on all nodes, and one is not stopped on a node where the other has failed"
	}
	return ""
}

func mergeChange(c colocation) string {
	switch {
	case c.Score < cib.Infinity:
		return "the wish becomes a must: they form one group"
	case c.NoInfluence:
		return "they form one group, which moves when either of them keeps failing"
	case c.primary.Promotable && c.Primary.Role != cib.Promoted:
		return "it names no role, and is taken to mean DRBD's primary"
	}
	return ""
}

// followNodes keeps each unit on the nodes of the clones that it follows.
func followNodes(blocks []*block) {
	followers := map[*unit][]*unit{}
	var shrunk []*unit
	for _, b := range blocks {
		if u := b.unit; u.blocks[0] == b {
			shrunk = append(shrunk, u)
			for _, clone := range u.follows {
				followers[clone.unit] = append(followers[clone.unit], u)
			}
		}
	}
	for i := 0; i < len(shrunk); i++ {
		clone := shrunk[i]
		if clone.everywhere() {
			clone.nodes = clone.nodes.without(disliked(clone))
		}
		for _, u := range followers[clone] {
			if !clone.nodes.covers(u.nodes) {
				u.nodes, shrunk = u.nodes&clone.nodes, append(shrunk, u)
			}
		}
	}
}

// disliked returns the nodes where a unit's score is below zero, which bars it as a ban does. The score of a block
// that follows another is outweighed by the colocation, and that of a promotable one by its agent.
func disliked(u *unit) nodeSet {
	var nodes nodeSet
	for node, total := range u.scores {
		if total >= 0 {
			continue
		}
		var leading cib.Score
		for _, b := range u.blocks {
			if b.Promotable {
				return 0
			}
			if !b.dependent || len(u.blocks) == 1 {
				leading = leading.Plus(b.scores[node])
			}
		}
		if leading < 0 {
			nodes |= only(node)
		}
	}
	return nodes
}

// grantWish merges two units if a finite score would always keep them together, and drops the wish otherwise.
func (t colocations) grantWish(c colocation) {
	d, p := c.dependent.unit, c.primary.unit
	switch {
	case d == p:
		t.log.remark(c.Element, c.dependent, "")
	case single(c.primary, c.Primary.Role) && single(c.dependent, c.Dependent.Role) && d.refusal == "" && p.refusal == "" &&
		d.nodes == p.nodes && !d.avoids && !t.countsUtilization() && c.Score > spread(d.scores, d.nodes):
		c.dependent.dependent = true
		merge(d, p)
		t.log.remark(c.Element, c.dependent, mergeChange(c))
	default:
		t.log.remark(c.Element, c.dependent, "left out, because Holdfast has no mere wish to share a node")
	}
}

// spread returns the difference between the highest and the lowest score of some nodes.
func spread(scores []cib.Score, nodes nodeSet) cib.Score {
	low, high := cib.Infinity, -cib.Infinity
	for _, node := range nodes.list() {
		low, high = min(low, scores[node]), max(high, scores[node])
	}
	return high - low
}

func (t colocations) keepApart(c colocation) {
	d, p, mandatory := c.dependent, c.primary, c.Score == -cib.Infinity
	singles := single(d, c.Dependent.Role) && single(p, c.Primary.Role)
	switch {
	case d.unit == p.unit && (p.Promotable && c.Primary.Role == cib.Unpromoted || d.Promotable && c.Dependent.Role == cib.Unpromoted):
		t.log.remark(c.Element, d, "") // The group runs with the primary, so never with a standby.
	case d.unit.nodes&p.unit.nodes == 0:
		t.log.remark(c.Element, d, "")
	case singles && d.unit != p.unit:
		t.separations = append(t.separations, separation{c.Element, d.unit, p.unit, mandatory})
		t.separated[unitPair{d.unit, p.unit}], t.separated[unitPair{p.unit, d.unit}] = true, true
		if mandatory {
			d.unit.needs = append(d.unit.needs, p)
		}
		if mandatory && slices.ContainsFunc(d.unit.blocks, func(b *block) bool { return b.Promotable }) {
			t.log.remark(c.Element, d, "once %s is displaced, it starts again only where its copy is current, so you may have to move %s away", d.ID, p.ID)
		}
	case !mandatory:
		t.log.remark(c.Element, d, "left out, because only two groups that each run on one node can stay apart if possible")
	case d.unit == p.unit:
		t.refuse(d, c.Element, "it parts %s and %s, which other constraints keep together", d.ID, p.ID)
	case p.everywhere && !d.everywhere:
		d.unit.nodes = d.unit.nodes.without(p.unit.nodes)
		t.log.remark(c.Element, d, "%s never runs on the nodes of %s, even while that is stopped there", d.ID, p.ID)
	default:
		t.refuse(d, c.Element, "it keeps a clone or a standby away from another resource, but Holdfast parts only groups that run on one node")
	}
}

// differentNodes is a set of units of which no two share a node.
type differentNodes struct {
	tiers    [][]*unit // the most important first
	elements []*cib.Element
}

// findSets makes sets of the mandatory separations. A group can be in one set only, which parts all its members.
func (t colocations) findSets() {
	neighbours, avoided := map[*unit][]*unit{}, map[unitPair]bool{}
	own := map[*unit][]separation{}
	for _, s := range t.separations {
		if !s.mandatory || !s.dependent.imported() || !s.primary.imported() {
			continue
		}
		if !avoided[unitPair{s.dependent, s.primary}] && !avoided[unitPair{s.primary, s.dependent}] {
			neighbours[s.dependent], neighbours[s.primary] = append(neighbours[s.dependent], s.primary), append(neighbours[s.primary], s.dependent)
		}
		avoided[unitPair{s.dependent, s.primary}], own[s.dependent] = true, append(own[s.dependent], s)
	}
	seen := map[*unit]bool{}
	for _, first := range t.units {
		if seen[first] || len(neighbours[first]) == 0 {
			continue
		}
		members := []*unit{first}
		seen[first] = true
		for i := 0; i < len(members); i++ {
			for _, u := range neighbours[members[i]] {
				if !seen[u] {
					seen[u], members = true, append(members, u)
				}
			}
		}
		set, complete := differentNodes{}, allParted(members, neighbours)
		yields := map[*unit]int{}
		for _, u := range members {
			for _, s := range own[u] {
				set.elements = append(set.elements, s.element)
				if !complete {
					t.refuse(u.blocks[0], s.element, "it belongs to a set of groups of which only some must stay apart, "+
						"but Holdfast's different_nodes parts them all")
				}
			}
			for _, other := range neighbours[u] {
				if !avoided[unitPair{other, u}] {
					yields[u]++
				}
			}
		}
		if complete {
			set.tiers = tiers(members, yields)
			t.sets = append(t.sets, set)
		}
	}
}

// allParted reports whether each two units are neighbours or have no node in common.
func allParted(members []*unit, neighbours map[*unit][]*unit) bool {
	sharing := map[nodeSet]int{}
	for _, u := range members {
		sharing[u.nodes]++
	}
	for _, u := range members {
		rivals := -1 // not itself
		for nodes, count := range sharing {
			if nodes&u.nodes != 0 {
				rivals += count
			}
		}
		if rivals > len(neighbours[u]) {
			return false
		}
	}
	return true
}

// tiers ranks units by how many others they give way to, and then by priority, in at most three tiers.
func tiers(members []*unit, yields map[*unit]int) [][]*unit {
	compare := func(a, b *unit) int {
		if yields[a] != yields[b] {
			return yields[a] - yields[b]
		}
		return b.priority() - a.priority()
	}
	slices.SortStableFunc(members, compare)
	var tiers [][]*unit
	for i, u := range members {
		if i == 0 || len(tiers) < 3 && compare(members[i-1], u) != 0 {
			tiers = append(tiers, nil)
		}
		tiers[len(tiers)-1] = append(tiers[len(tiers)-1], u)
	}
	return tiers
}
