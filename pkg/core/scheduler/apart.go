package scheduler

import (
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// Two groups that stay apart if possible prefer different nodes, and share one if they must. The second may hold what
// the first needs in order to recover, as SAP's enqueue replicator holds the locks. So it is never stopped to make room,
// and moves away only when the first is online. The first is never moved to separate them.
//
// A separation or a fallback goes only to a node without a partner, so such moves come to an end. Each is an ordinary
// release followed by an ordinary start, which state.Apply refuses until the release is in the log.

// pairs answers the plan's questions about groups that stay apart.
type pairs struct{ m *model }

// A partner is the other group of a pair.
type partner struct {
	group int
	first bool // it is the more important one
}

// index links the pairs, and plans each second group after its first, so that the first has its choice of nodes.
func (p pairs) index() {
	m := p.m
	var units [][2]int
	for i := range m.def.Dependencies {
		if names := m.def.Dependencies[i].Apart; len(names) == 2 {
			m.link(names[0], names[1], func(a, b int) {
				if x, y := &m.groups[a], &m.groups[b]; x.unit >= 0 && y.unit >= 0 && x.unit != y.unit {
					x.partners, y.partners = append(x.partners, partner{group: b}), append(y.partners, partner{group: a, first: true})
					units = append(units, [2]int{x.unit, y.unit})
				}
			})
		}
	}
	for range units { // no chain of pairs is longer
		changed := false
		for _, u := range units {
			if first, second := slices.Index(m.order, u[0]), slices.Index(m.order, u[1]); second < first {
				m.order, changed = slices.Insert(slices.Delete(m.order, second, second+1), first, u[1]), true
			}
		}
		if !changed {
			return
		}
	}
}

// destination returns the node on which the group is or will be, or -1.
func (p pairs) destination(g *group) int {
	lost := func(i int) bool {
		return p.m.groups[i].status == free && p.m.v.StartsBesideChildren(p.m.groups[i].def.Name)
	}
	switch {
	case p.m.isStopping(g) && slices.ContainsFunc(g.parents, lost): // it is placed anew after that parent
		return -1
	case g.leave.cause != "":
		return g.leave.to
	case g.status == free:
		return g.target
	case g.status != releasing:
		return g.holder
	}
	if in := g.st.Intent; in != nil && in.To != "" {
		if k, ok := p.m.nodeIdx[in.To]; ok {
			return k
		}
	}
	return -1
}

// find returns the first partner of the members that satisfies the predicate, or nil.
func (p pairs) find(members []int, is func(other *group, first bool) bool) *group {
	for _, i := range members {
		for _, x := range p.m.groups[i].partners {
			if other := &p.m.groups[x.group]; is(other, x.first) {
				return other
			}
		}
	}
	return nil
}

// on returns a partner of the members that is or will be on the node, or nil.
func (p pairs) on(members []int, k int) *group {
	return p.find(members, func(other *group, _ bool) bool { return p.destination(other) == k })
}

// firstOn is like on, for a more important partner.
func (p pairs) firstOn(members []int, k int) *group {
	return p.find(members, func(other *group, first bool) bool { return first && p.destination(other) == k })
}

// sharedLast sorts the nodes that have a partner of the members to the end.
func (p pairs) sharedLast(members, nodes []int) []int {
	if !slices.ContainsFunc(nodes, func(k int) bool { return p.on(members, k) != nil }) {
		return nodes
	}
	var own, shared []int
	for _, k := range nodes {
		if p.on(members, k) == nil {
			own = append(own, k)
		} else {
			shared = append(shared, k)
		}
	}
	return append(own, shared...)
}

// words ends the reason for choosing a node.
func (p pairs) words(members []int, k int) string {
	if other := p.on(members, k); other != nil {
		return ", beside " + other.def.Name + " for want of another"
	}
	if other := p.find(members, func(other *group, _ bool) bool { return p.destination(other) >= 0 }); other != nil {
		return " apart from " + other.def.Name
	}
	return ""
}

// obstacle returns why an optional move to the node is not made: it would join a partner, or the two would be down at
// the same time.
func (p pairs) obstacle(members []int, k int) obstacle {
	if other := p.on(members, k); other != nil {
		return obstacle{bar: barApart, other: other.def.Name}
	}
	if other := p.find(members, func(other *group, _ bool) bool { return p.needs(other, k) }); other != nil {
		return obstacle{bar: barPartnerMoves, other: other.def.Name}
	}
	// A partner that stops for this very move must not bar it, or it would be stopped and started for ever.
	moves := func(other *group, first bool) bool {
		return inTransit(other, first) &&
			!slices.ContainsFunc(members, func(i int) bool { return slices.Contains(stoppedWith(p.m, &p.m.groups[i]), other.index) })
	}
	if other := p.find(members, moves); other != nil {
		return obstacle{bar: barPartnerMoves, other: other.def.Name}
	}
	return obstacle{}
}

// needs reports whether a partner that has not been placed yet is about to start on the node, for want of another.
func (p pairs) needs(g *group, k int) bool {
	if g.status != free || g.target >= 0 || notWanted(g) != "" || !p.m.ready(g) {
		return false
	}
	one := []int{g.index}
	in := p.m.purpose(one, g)
	return p.m.choose(one, in, -1).node == k && p.m.choose(one, in, k).node < 0
}

// inTransit reports whether a partner is on its way to being online.
func inTransit(g *group, first bool) bool {
	switch g.status {
	case acquiring, releasing:
		return true
	case unknown:
		return first
	case free: // a second group is planned later, so it has no target yet
		return g.target >= 0 || g.awaits || !first && notWanted(g) == "" && g.st.Intent != nil && g.st.Intent.To != ""
	}
	if g.leave.cause != "" || g.inst.Restart != nil {
		return true
	}
	for _, a := range g.inst.Apps {
		if a.Trouble == state.TroubleRestarting {
			return true
		}
	}
	return false
}

// overrules returns the more important partner that has come to the node of the operator's placement since it was
// made, or nil. An operator who puts both groups on one node means it.
func (p pairs) overrules(members []int, o *state.Override) *group {
	k := p.m.nodeIdx[o.Node]
	first := p.firstOn(members, k)
	if first == nil || first.holder == k && first.inst.Since < o.Index {
		return nil
	}
	if its := p.m.override(&p.m.units[first.unit]); its != nil && its.Node == o.Node {
		return nil
	}
	return first
}

// separate looks for a node for members that run beside a more important partner. why is empty if they stay.
func (p pairs) separate(members []int, lead *group, at int) (c choice, why string) {
	m := p.m
	first := p.firstOn(members, at)
	if first == nil {
		return c, ""
	}
	here := m.nodes[at].name
	stays := func(because string) (choice, string) {
		m.note(lead, "it runs beside "+first.def.Name+" on "+here+", because "+because)
		return c, ""
	}
	switch o := m.override(&m.units[lead.unit]); {
	case o != nil && o.Node == here && p.overrules(members, o) == nil:
		return stays("an operator has placed it there")
	case first.holder != at || !m.isOnline(first) || inTransit(first, true):
		return stays("it moves away only when " + first.def.Name + " is online")
	case slices.ContainsFunc(members, func(i int) bool { return slices.Contains(stoppedWith(m, &m.groups[i]), first.index) }):
		return stays("its move would stop " + first.def.Name)
	}
	var reasons []string
	for _, k := range m.sites.order(members, lead, lead.list, false) {
		if k == at {
			continue
		}
		o, of := m.obstacle(members, k, situation{leaving: at, fallback: true})
		if o.bar == barNone && m.sites.keeps(lead, at, k) {
			o = obstacle{bar: barSite, other: "it does not change its site for that"}
		}
		if o.bar == barNone && avoids(m, members, k) {
			o, of = obstacle{bar: barMarked}, m.markedMember(members, k)
		}
		if f, soon := m.checks.coming([]int{first.index}, k); soon && o.bar == barNone {
			return stays(f.String() + ", and " + first.def.Name + " may then move there")
		}
		if o.bar == barNone {
			return choice{node: k, members: members}, "it stays apart from " + first.def.Name + ", which is online on " + here + ", and " + m.nodes[k].name + " can take it"
		}
		reasons = append(reasons, m.sentence(of, &m.nodes[k], o))
	}
	if len(reasons) == 0 {
		return stays("its list has no other node")
	}
	return stays("no other node can take it: " + strings.Join(reasons, "; "))
}

// describe tells explain about the group's pairs.
func (p pairs) describe(g *group) []string {
	var out []string
	for _, x := range g.partners {
		other := p.m.groups[x.group].def.Name
		mover := other
		if x.first {
			mover = g.def.Name
		}
		out = append(out, "it stays apart from "+other+" if there are enough nodes; when they share one, "+mover+" moves away as soon as it can")
	}
	return out
}
