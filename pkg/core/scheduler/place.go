package scheduler

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler/replicas"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// place finds a node for each unit that needs or wants one, the most important first, and then for what was displaced.
func (m *model) place() {
	var displaced []int
	for _, u := range moversFirst(m) {
		displaced = append(displaced, m.placeUnit(u)...)
	}
	for rounds := 0; len(displaced) > 0 && rounds < 3*len(m.units)+3; rounds++ { // a displaced unit may displace a lower one
		u := displaced[0]
		displaced = append(displaced[1:], m.placeUnit(u)...)
	}
}

// parts splits a unit by the status of its groups. Each list holds group indexes, the most important first.
type parts struct {
	wanted  []int // free, and to be placed
	staying []int // held on a controllable node, and not leaving
	leaving []int // likewise, and must leave
	pinned  []int // held, and the cluster cannot or must not touch them
	moving  bool  // something is being released
}

func (m *model) split(u *unit) parts {
	var p parts
	if len(u.groups) == 1 { // the common case, without allocation
		p = m.splitOne(p, u.groups, 0)
		return p
	}
	for i := range u.groups {
		p = m.splitOne(p, u.groups, i)
	}
	return p
}

func (m *model) splitOne(p parts, groups []int, i int) parts {
	g := &m.groups[groups[i]]
	one := groups[i : i+1 : i+1]
	switch g.status {
	case free:
		if m.wants(g) {
			p.wanted = join(p.wanted, one)
		}
	case online, acquiring:
		switch {
		case g.st.Suspended:
			p.pinned = join(p.pinned, one)
		case g.leave.cause != "":
			p.leaving = join(p.leaving, one)
		default:
			p.staying = join(p.staying, one)
		}
	case releasing:
		p.moving = true
	default:
		p.pinned = join(p.pinned, one)
	}
	return p
}

// join appends without copying when the list is empty.
func join(list, one []int) []int {
	if list == nil {
		return one
	}
	return append(list, one...)
}

// wants reports whether a free group should be placed at all, and records the reason if not.
func (m *model) wants(g *group) bool {
	g.wait = notWanted(g)
	return g.wait == "" && !m.isBlocked(g)
}

// notWanted returns why a free group should not start at all, or "" if it should.
func notWanted(g *group) string {
	switch {
	case g.st.Offline:
		return wantsOffline
	case g.st.Suspended:
		return "it is suspended"
	case g.st.Phase == state.PhaseParked:
		return "it went offline when the cluster services of its node were stopped; it starts again when a node of its list joins"
	case g.st.Phase == state.PhaseError && !g.retries:
		return retrySentence(g.st)
	}
	return ""
}

// isBlocked reports whether a dependency of the group is neither online nor about to be.
func (m *model) isBlocked(g *group) bool {
	for kind, list := range [2][]int{g.parents, g.targets} {
		word := [2]string{"its parent ", "the group after which it starts, "}[kind]
		for _, p := range list {
			up := &m.groups[p]
			switch {
			case m.servesSoon(up):
			case m.hasFailed(up):
				g.blocked, g.wait = true, word+up.def.Name+" has a failed application"
				return true
			case up.unit >= 0 && up.unit == g.unit && up.status == free && notWanted(up) == "": // placed together
			case m.isUnknown(up):
				g.blocked, g.wait = true, word+up.def.Name+" is on a node that does not answer"
				return true
			case up.target < 0 && up.status != acquiring && !(up.def.Concurrent() && m.willRun(up)):
				g.blocked, g.wait = true, word+up.def.Name+" is not online"
				return true
			}
		}
	}
	return false
}

// willRun reports whether some node can take an instance of the concurrent group.
func (m *model) willRun(g *group) bool {
	for r := range g.list {
		if i := g.insts[r]; i != nil && i.State == state.Acquiring || m.concurrentBar(g, r) == "" {
			return true
		}
	}
	return false
}

// placeUnit plans one unit, and returns the units that it displaces.
func (m *model) placeUnit(at int) []int {
	u := &m.units[at]
	p := m.split(u)
	switch {
	case len(p.pinned) > 0:
		m.followPinned(p)
		return nil
	case len(p.staying)+len(p.leaving) > 0:
		return m.placeRunning(u, p)
	case p.moving:
		for _, i := range p.wanted {
			m.groups[i].wait = "the groups of its same-node set are being moved"
		}
		return keepRoom(m, u, p)
	case len(p.wanted) > 0:
		return m.placeFree(p.wanted)
	}
	return nil
}

// followPinned places the free members of a set on the node of a member that cannot be moved.
func (m *model) followPinned(p parts) {
	at := m.groups[p.pinned[0]].holder
	for _, i := range p.wanted {
		g := &m.groups[i]
		if o, of := m.obstacle(p.wanted[:1:1], at, situation{leaving: -1}); o.bar != barNone {
			g.wait = "its same-node set is on " + m.nodes[at].name + ", and " + m.sentence(of, &m.nodes[at], o)
			continue
		}
		m.settle(g, at, "its same-node set is there")
	}
}

// placeFree plans a unit that has no held member.
func (m *model) placeFree(wanted []int) []int {
	lead := &m.groups[wanted[0]]
	in := m.purpose(wanted, lead)
	if wait := m.settling(lead); wait != "" && in.phase != state.PhaseRequest {
		lead.wait = wait
		return nil
	}
	c := m.choose(wanted, in, -1)
	if awaitsStandby(m, wanted, in, c) {
		return nil
	}
	if c.node < 0 && len(wanted) > 1 && m.tried(wanted) { // no node can take all, so the most important decides
		in = m.purpose(wanted[:1], lead)
		in.alone = true
		c = m.choose(wanted[:1], in, -1)
		if c.node >= 0 {
			for _, i := range wanted[1:] {
				m.groups[i].wait = "it follows " + lead.def.Name + " of its same-node set"
			}
			wanted = wanted[:1]
		}
	}
	if c.node < 0 {
		for _, i := range wanted {
			m.groups[i].wait = c.why + replicas.Advice(m.v, replicated(m, wanted))
		}
		if replicas.Scattered(m.v, replicated(m, wanted)) {
			startOneAlone(m, wanted)
		}
		return nil
	}
	if wait := m.checks.awaited(wanted, in, c.node); wait != "" {
		for _, i := range wanted {
			m.groups[i].awaits, m.groups[i].wait = true, wait
			if _, soon := m.checks.coming(wanted, c.node); soon && m.displacedTier(wanted, c.node) < 0 && c.yield == nil {
				m.reserve(&m.groups[i], c.node)
			}
		}
		return nil
	}
	if m.waitsToDisplace(wanted, c) {
		return nil
	}
	// If one member of a set started in the room that is free, the others would only follow it, and displace nobody.
	crowded := slices.ContainsFunc(c.yield, func(y yielder) bool { return m.groups[y.group].holder == c.node })
	for _, i := range wanted {
		if g := &m.groups[i]; crowded {
			m.reserve(g, c.node)
			g.awaits, g.wait = true, "it starts on "+m.nodes[c.node].name+" when groups of a lower priority have made room"
		} else {
			m.settle(g, c.node, c.why)
			g.dynamic = c.dynamic
		}
	}
	return m.displace(c)
}

// waitsToDisplace postpones a placement that would stop a running group while the members cannot start yet.
func (m *model) waitsToDisplace(wanted []int, c choice) bool {
	runs := c.yield != nil
	for _, i := range c.members {
		for _, mb := range m.groups[i].member {
			if o := m.nodes[c.node].inSet[mb.set]; o >= 0 && o != i && m.groups[o].status != free {
				runs = true
			}
		}
	}
	for _, i := range wanted {
		if g := &m.groups[i]; runs && !m.ready(g) {
			for _, j := range wanted {
				o := &m.groups[j]
				o.blocked, o.wait = true, g.def.Name+" waits for what it depends on"
			}
			return true
		}
	}
	return false
}

// setTried reports whether a recovery chain of the members' same-node set is under way.
func (m *model) setTried(members []int) bool {
	set := m.units[m.groups[members[0]].unit].groups
	return len(set) > 1 && m.tried(set)
}

// tried reports whether a recovery chain of the members is under way.
func (m *model) tried(members []int) bool {
	for _, i := range members {
		if len(m.groups[i].st.Tried) > 0 {
			return true
		}
	}
	return false
}

// settling returns the note that an OFAN group waits for a better node, or "" if it does not.
func (m *model) settling(g *group) string {
	until := g.st.SettleUntil
	if g.st.Phase != state.PhaseStart || g.def.Startup != cluster.OnlineOnFirstAvailable || until.IsZero() || !m.now.Before(until) ||
		g.st.Override != nil || len(g.list) == 0 {
		return ""
	}
	all, one := true, false
	for _, k := range g.list {
		up := m.nodes[k].bar == barNone
		all, one = all && up, one || up
	}
	if all || !one || m.nodes[g.list[0]].bar == barNone {
		return ""
	}
	m.wake(until)
	return "it waits (settling time) until " + until.UTC().Format(time.RFC3339) + ", because a better node may still join"
}

// settle assigns a group to a node in the plan.
func (m *model) settle(g *group, k int, why string) {
	g.target, g.why = k, why
	m.reserve(g, k)
}

func (m *model) reserve(g *group, k int) {
	n := &m.nodes[k]
	n.load += g.def.Weight
	if g.def.Startup == cluster.OnlineUsingDistribution {
		n.spread++
	}
	for _, mb := range g.member {
		n.inSet[mb.set] = g.index
	}
}

func (m *model) unreserve(g *group, k int) {
	n := &m.nodes[k]
	n.load -= g.def.Weight
	if g.def.Startup == cluster.OnlineUsingDistribution {
		n.spread--
	}
	for _, mb := range g.member {
		if n.inSet[mb.set] == g.index {
			n.inSet[mb.set] = -1
		}
	}
}

// occupy accounts for the groups that stay where they are. Groups that are being released or must leave do not count
// for placement, but do count for what may start now (see startsAfter).
func (m *model) occupy() {
	for i := range m.groups {
		g := &m.groups[i]
		if g.def.Concurrent() {
			for r, inst := range g.insts {
				if inst != nil && inst.Held {
					m.nodes[g.list[r]].load += g.def.Weight
				}
			}
			continue
		}
		if g.holder >= 0 && g.inst.Held && g.status != releasing && g.leave.cause == "" {
			m.reserve(g, g.holder)
		}
	}
}

// displace evicts the groups of lower tiers or priorities from the chosen node, and returns their units.
func (m *model) displace(c choice) []int {
	var units []int
	for _, y := range c.yield {
		m.evict(&m.groups[y.group], c.node, m.groups[c.members[0]].def.Name+" has the higher priority, and needs its room on ")
		units = append(units, m.groups[y.group].unit)
	}
	for _, i := range c.members {
		g := &m.groups[i]
		for _, mb := range g.member {
			for _, o := range m.setOf[mb.set] {
				low := &m.groups[o]
				if o == i || m.rankIn(low, mb.set) >= mb.tier || !m.plannedOn(low, c.node) {
					continue
				}
				m.evict(low, c.node, g.def.Name+" has the higher tier in their different-nodes set, and needs ")
				units = append(units, low.unit)
			}
			m.nodes[c.node].inSet[mb.set] = i
		}
	}
	return units
}

func (m *model) plannedOn(g *group, k int) bool {
	return g.target == k || g.target < 0 && g.holder == k && (g.status == online || g.status == acquiring) && g.leave.cause == ""
}

// evict takes a group off a node to make room for another. The node's name completes why.
func (m *model) evict(low *group, k int, why string) {
	for _, i := range m.units[low.unit].groups {
		o := &m.groups[i]
		if !m.plannedOn(o, k) {
			continue
		}
		m.unreserve(o, k)
		o.target = -1
		if o.holder == k {
			o.leave = leaving{cause: state.CauseDisplaced, to: -1, dueTo: state.DueToFallover, why: why + m.nodes[k].name}
		}
	}
}
