package scheduler

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler/replicas"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// wantsOffline is the reason for releasing a group that the operator takes offline. It no longer applies once the group
// is acquired again.
const wantsOffline = problem.ReleasedOperator + "wants it offline"

// placedOn begins the reason for a step towards the node that the operator chose.
const placedOn = problem.ReleasedOperator + "has placed it on "

// freedBy returns why the group became free, as long as that is still relevant. A stop of services that are running
// again is not.
func freedBy(g *group, nodes []node) string {
	for k := range nodes {
		if nodes[k].st.Up() && problem.IsServicesStop(g.st.Freed, nodes[k].name) {
			return ""
		}
	}
	return g.st.Freed
}

// mustLeave finds the instances that must stop, regardless of where they go next.
func (m *model) mustLeave() {
	m.evacuations()
	for i := range m.groups {
		g := &m.groups[i]
		switch {
		case g.st.Suspended:
		case g.def.Concurrent():
			m.mustLeaveConcurrent(g)
		case g.status == online || g.status == acquiring:
			if g.leave = m.forced(g, g.holder, g.inst); g.leave.cause == "" && g.status == acquiring {
				g.leave = abandonStart(m, g)
			}
		case g.status == stuck && g.inst.Retry:
			g.leave = again(g.inst)
			if in := g.st.Intent; in != nil && in.To != "" {
				g.leave.to = m.nodeIdx[in.To]
			}
		}
	}
	m.checks.stopRequired()
}

// evacuations finds the nodes that will give up their lease because a release failed there. It ignores a group that no
// node could take and that is only being retried, or one node after another would be reset with everything on it.
func (m *model) evacuations() {
	reset := func(g *group, k int, inst *state.Instance) {
		if !inst.Retry && !g.retries && (inst.Again == nil || inst.Again.At.IsZero()) && !g.st.Suspended && m.wantsReset(g, k, inst) {
			m.nodes[k].evac = true
			if m.nodes[k].bar == barNone {
				m.nodes[k].bar = barResetting
			}
		}
	}
	for i := range m.groups {
		g := &m.groups[i]
		if g.status == stuck {
			reset(g, g.holder, g.inst)
		}
		for r, inst := range g.insts {
			if inst != nil && inst.Held && inst.State == state.Error && m.nodes[g.list[r]].st.Alive() {
				reset(g, g.list[r], inst)
			}
		}
	}
}

// again returns the decision to retry an instance's failed release.
func again(inst *state.Instance) leaving {
	return leaving{cause: inst.Cause, to: -1, why: problem.ReleasedOperator + "has asked for another try of its failed release"}
}

// forced returns the strongest reason why an instance must be released, or the zero value if there is none.
func (m *model) forced(g *group, k int, inst *state.Instance) leaving {
	n := &m.nodes[k]
	switch {
	case g.st.Offline:
		return leaving{cause: state.CauseOffline, to: -1, why: wantsOffline}
	case n.st.Services == state.ServicesStopping && n.st.StopMode == state.StopMove:
		return leaving{cause: state.CauseStopMove, to: -1, why: problem.ServicesStop(n.name) + ", and its groups move"}
	case n.st.Services == state.ServicesStopping || n.st.Services == state.ServicesOff:
		return leaving{cause: state.CauseStop, to: -1, why: problem.ServicesStop(n.name)}
	case inst.Failed:
		why := "its application failed on " + n.name
		if mk := g.st.Marks[n.name]; mk != nil && mk.Sentence != "" {
			why += ": " + mk.Sentence
		}
		return leaving{cause: state.CauseFailure, to: -1, why: why}
	case n.evac:
		return leaving{cause: state.CauseEvacuate, to: -1, why: n.name + " will be reset, because a group could not be released there"}
	}
	for _, p := range g.parents {
		// A parent that is being acquired while its child runs is being adopted, unless the child has outlived it.
		if up := &m.groups[p]; !m.isOnline(up) && !m.isUnknown(up) && up.status != acquiring {
			return leaving{cause: state.CauseParent, to: k, dueTo: state.DueToParentOffline, why: "its parent " + up.def.Name + " is not online"}
		} else if up.def.Name == inst.Outlived {
			return leaving{cause: state.CauseParent, to: k, dueTo: state.DueToParentOffline, why: "its parent " + up.def.Name + " has been taken over"}
		}
	}
	return leaving{}
}

func (m *model) mustLeaveConcurrent(g *group) {
	for r, inst := range g.insts {
		k := g.list[r]
		if inst != nil && inst.Held && inst.State == state.Error && inst.Retry && m.statusOf(&m.nodes[k], inst) == stuck {
			g.setLeave(r, again(inst))
			continue
		}
		if inst == nil || !inst.Held || inst.State != state.Online && inst.State != state.Acquiring || !m.nodes[k].st.Alive() ||
			inst.Incarnation != m.nodes[k].st.Incarnation {
			continue
		}
		l := m.forced(g, k, inst)
		if l.cause == "" {
			for _, off := range g.st.OfflineOn {
				if off == m.nodes[k].name {
					l = leaving{cause: state.CauseOffline, to: -1, why: problem.ReleasedOperator + "wants it offline on " + off}
				}
			}
		}
		if l.cause != "" {
			g.setLeave(r, l)
		}
	}
}

// setLeave notes that a concurrent group's instance leaves.
func (g *group) setLeave(r int, l leaving) {
	if g.leaves == nil {
		g.leaves = make([]leaving, len(g.list))
	}
	g.leaves[r] = l
}

// placeRunning plans a unit that is at least partly running: where it goes if it must move, and whether it should move.
func (m *model) placeRunning(u *unit, p parts) []int {
	at := m.home(u)
	if len(u.groups) > 1 {
		m.gather(p, at)
	}
	if len(p.leaving) > 0 {
		return m.placeLeaving(u, p, at)
	}
	if displaced, ok := m.goesOn(u, p, at); ok {
		return displaced
	}
	if moved, displaced := m.mayLeave(u, p, at); moved {
		return displaced
	}
	return m.followers(p, at)
}

// home returns a unit's current node, which is that of its most important held member. If the members run apart, the
// operator's placement comes first, because the set would go there next.
func (m *model) home(u *unit) int {
	if k := m.placedHome(u); k >= 0 {
		return k
	}
	for _, i := range u.groups { // in order of importance
		if g := &m.groups[i]; g.status == online || g.status == acquiring {
			return g.holder
		}
	}
	return -1 // unreachable: the caller has seen a held member
}

// placedHome returns the node on which the operator has placed a set, if a member runs there and all may. Otherwise it
// returns -1.
func (m *model) placedHome(u *unit) int {
	o := m.override(u)
	if o == nil || len(u.groups) < 2 {
		return -1
	}
	k, known := m.nodeIdx[o.Node]
	runsThere := func(i int) bool {
		g := &m.groups[i]
		return g.holder == k && (g.status == online || g.status == acquiring) && g.leave.cause == ""
	}
	if !known || !slices.ContainsFunc(u.groups, runsThere) || slices.ContainsFunc(u.groups, func(i int) bool { return !inList(&m.groups[i], k) }) {
		return -1
	}
	return k
}

// leader returns the unit's most important group that runs or should run. Its policies apply to the whole set.
func (m *model) leader(u *unit) *group {
	for _, i := range u.groups {
		if g := &m.groups[i]; g.status != free || notWanted(g) == "" {
			return g
		}
	}
	return &m.groups[u.lead]
}

// gather moves members of a set that run elsewhere to the others. A new definition may only just have put them in one
// set.
func (m *model) gather(p parts, at int) {
	for _, i := range p.staying {
		if g := &m.groups[i]; g.holder != at && g.status == online {
			if replicas.Of(g.st, m.nodes[at].name) != replicas.Fit {
				m.note(g, "it does not join its same-node set yet, because "+replicas.Sentence(g.st, m.nodes[at].name))
				continue
			}
			if why := unreadyFor(m, []int{i}, at); why != "" {
				m.note(g, "it does not join its same-node set yet, because "+why)
				continue
			}
			m.unreserve(g, g.holder)
			g.leave = leaving{cause: state.CauseSameNode, to: at, why: "its same-node set is on " + m.nodes[at].name}
		}
	}
}

// moves reports whether a release for this cause should be followed by a start.
func moves(c state.Cause) bool {
	return c == state.CauseStopMove || c == state.CauseFailure || c == state.CauseEvacuate || c == state.CauseDisplaced || c == state.CauseCondition ||
		c == state.CauseDisk
}

// placeLeaving finds a node for members that must leave, and takes the rest of a set with them.
func (m *model) placeLeaving(u *unit, p parts, at int) []int {
	var going []int
	for _, i := range p.leaving {
		if moves(m.groups[i].leave.cause) && !m.groups[i].onlyStops {
			going = append(going, i)
		}
	}
	if len(going) == 0 {
		return m.followers(p, at)
	}
	first, lead := &m.groups[going[0]], m.leader(u)
	all := going
	if len(u.groups) > 1 {
		all = append(append(append([]int(nil), going...), p.staying...), p.wanted...)
	}
	in := intent{phase: state.PhaseRecover, fallover: lead.def.Fallover, lead: lead, displace: true, healthy: len(p.staying) > 0}
	if in.fallover == cluster.FalloverBringOffline && first.leave.cause != state.CauseFailure && first.leave.cause != state.CauseCondition {
		in.fallover = cluster.FalloverToNextPriority
	}
	c := m.choose(all, in, at)
	if c.node < 0 {
		if len(p.staying) > 0 { // the rest of the set stays where it can run
			return m.followers(parts{staying: p.staying, wanted: p.wanted}, at)
		}
		return nil
	}
	for _, i := range all {
		g := &m.groups[i]
		switch {
		case g.status == free:
			g.wait = "the groups of its same-node set are being moved"
		case g.leave.cause == "":
			m.unreserve(g, g.holder)
			g.leave = leaving{cause: state.CauseSameNode, to: c.node, why: first.def.Name + " must leave this node, and their same-node set moves together"}
		default:
			g.leave.to = c.node
		}
		m.reserve(g, c.node)
	}
	return m.displace(c)
}

// followers places the free members of a set where the rest runs.
func (m *model) followers(p parts, at int) []int {
	if len(p.wanted) == 0 || len(p.staying) == 0 {
		return nil
	}
	var failed *group
	for _, i := range p.wanted {
		g := &m.groups[i]
		for _, t := range g.st.Tried {
			if t == m.nodes[at].name {
				failed = g
			}
		}
	}
	if failed != nil {
		if displaced, ok := m.goOn(p, failed, at); ok {
			return displaced
		}
	}
	var displaced []int
	for _, i := range p.wanted {
		g := &m.groups[i]
		o, of := m.obstacle([]int{i}, at, situation{leaving: -1, displace: true})
		if o.bar != barNone {
			g.wait = "its same-node set is on " + m.nodes[at].name + ", and " + m.sentence(of, &m.nodes[at], o)
			continue
		}
		m.settle(g, at, "its same-node set is on "+m.nodes[at].name)
		displaced = append(displaced, m.displace(choice{node: at, members: []int{i}})...)
	}
	return displaced
}

// goOn moves a set to the next common node because one member failed on the current one, provided that the node can
// take all members.
func (m *model) goOn(p parts, failed *group, at int) ([]int, bool) {
	if failed.retries {
		return nil, false // do not disturb running members for repeated retries
	}
	for _, i := range p.staying {
		if m.groups[i].status != online {
			return nil, true // wait: do not chase an acquisition that is under way
		}
	}
	all := append(append([]int(nil), p.staying...), p.wanted...)
	lead := m.leader(&m.units[failed.unit])
	in := intent{phase: state.PhaseRecover, fallover: lead.def.Fallover, lead: lead, displace: true, healthy: true}
	c := m.choose(all, in, at)
	if c.node < 0 && failed == lead { // no node can take all, so the most important decides
		in.alone = true
		c = m.choose([]int{lead.index}, in, at)
	}
	if c.node < 0 {
		return nil, false
	}
	for _, i := range p.staying {
		g := &m.groups[i]
		m.unreserve(g, at)
		g.leave = leaving{cause: state.CauseSameNode, to: c.node,
			why: failed.def.Name + " failed on " + m.nodes[at].name + ", so their same-node set moves to " + m.nodes[c.node].name}
		m.reserve(g, c.node)
	}
	for _, i := range p.wanted {
		m.groups[i].wait = "the groups of its same-node set are being moved"
		m.reserve(&m.groups[i], c.node)
	}
	return m.displace(c), true
}

// goesOn lets the rest of a set follow a member that was released to move elsewhere, if the node can still take all.
func (m *model) goesOn(u *unit, p parts, at int) ([]int, bool) {
	if len(u.groups) < 2 {
		return nil, false
	}
	for _, i := range u.groups {
		g := &m.groups[i]
		if g.status != free && g.status != releasing || g.st.Intent == nil || g.st.Intent.To == "" || g.st.Offline {
			continue
		}
		k, ok := m.nodeIdx[g.st.Intent.To]
		if c := g.st.Intent.Cause; !ok || k == at || c == state.CauseParent || c == state.CauseDependency {
			continue
		}
		left := m.v.Instance(g.def.Name, g.st.Intent.From).Since
		if !slices.ContainsFunc(p.staying, func(j int) bool { return m.groups[j].inst.Since < left }) {
			continue // the rest has moved since, so that move is over
		}
		all := append(append([]int(nil), p.staying...), p.wanted...)
		if o, _ := m.obstacle(all, k, situation{leaving: -1, displace: true}); o.bar != barNone || avoids(m, u.groups, k) {
			continue
		}
		for _, j := range p.staying {
			o := &m.groups[j]
			if o.leave.cause == "" {
				m.unreserve(o, at)
				o.leave = leaving{cause: state.CauseSameNode, to: k, why: g.def.Name + " moves to " + m.nodes[k].name + ", and their same-node set moves together"}
			}
			m.reserve(o, k)
		}
		for _, j := range p.wanted {
			m.groups[j].wait = "the groups of its same-node set are being moved"
			m.reserve(&m.groups[j], k)
		}
		return m.displace(choice{node: k, members: all}), true
	}
	return nil, false
}

// mayLeave looks for a better node for a unit that could stay, because of the operator's placement, a disk, a network, a
// condition, a partner or a fallback.
func (m *model) mayLeave(u *unit, p parts, at int) (moved bool, displaced []int) {
	for _, i := range p.staying {
		if g := &m.groups[i]; g.status != online || g.leave.cause != "" {
			return false, nil
		}
	}
	lead := m.leader(u)
	for _, i := range p.staying {
		m.unreserve(&m.groups[i], at)
	}
	all := p.staying
	if len(p.wanted) > 0 { // they must start with the running members, so a better node must take them too
		all = append(append([]int(nil), p.staying...), p.wanted...)
	}
	cause, c, why, timer := m.better(all, lead, at)
	voluntary := cause != "" && cause != state.CauseMove
	if voluntary { // do it now, before others are placed in the room that it frees
		for _, i := range p.staying {
			if cause != "" && (m.tooDear(&m.groups[i]) || contested(m, &m.groups[i], c.node)) {
				cause = ""
			}
		}
	}
	l := leaving{cause: cause, to: c.node, why: why, voluntary: voluntary, timer: timer}
	if cause == "" || voluntary && !passGate(m, p.staying, &l) {
		for _, i := range p.staying {
			m.reserve(&m.groups[i], at)
		}
		return false, nil
	}
	for _, i := range p.staying {
		g := &m.groups[i]
		g.leave = l
		m.reserve(g, c.node)
	}
	for _, i := range p.wanted {
		m.groups[i].wait = "the groups of its same-node set are being moved"
	}
	return true, m.displace(c)
}

// better decides whether, why and where the members should move.
func (m *model) better(members []int, lead *group, at int) (cause state.Cause, c choice, why, timer string) {
	here := m.nodes[at].name
	override := m.override(&m.units[lead.unit])
	if override != nil && override.Node != here && !keptByChild(m, members) {
		k := m.nodeIdx[override.Node]
		o, of := m.obstacle(members, k, situation{leaving: -1, displace: true})
		if o.bar == barNone && m.anyMark(members, k) {
			o, of = obstacle{bar: barMarked}, m.markedMember(members, k)
		}
		if o.bar == barNone {
			o, of = againstPlacement(m, members, override)
		}
		if why := unreadySince(m, members, override); o.bar == barNone && why != "" {
			o, of = obstacle{bar: barUnready, other: why}, lead
		}
		if o.bar == barNone {
			return state.CauseMove, choice{node: k, members: members}, placedOn + override.Node, ""
		}
		m.note(lead, "it cannot move to "+override.Node+", where the operator has placed it: "+m.sentence(of, &m.nodes[k], o))
	}
	if why = replicas.Misplaced(replicated(m, members), here); why != "" {
		c = m.choose(members, intent{phase: state.PhaseRecover, fallover: lead.def.Fallover, lead: lead, displace: true, optional: true}, at)
		if c.node >= 0 {
			return state.CauseCopy, c, why, ""
		}
		m.note(lead, "it stays on "+here+" although "+why+", because "+c.why)
		return "", c, "", ""
	}
	c, why, silent := escapeDisk(m, members, lead, at)
	if why != "" {
		return state.CauseDisk, c, why, ""
	}
	if net, g := m.lostNetwork(members, at); net != "" {
		c = m.choose(members, intent{phase: state.PhaseRecover, fallover: lead.def.Fallover, lead: lead, calm: true}, at)
		if c.node >= 0 {
			return state.CauseNetwork, c, here + " has lost network " + net, ""
		}
		m.note(g, "it stays on "+here+" although that node has lost network "+net+", because "+c.why)
		return "", c, "", ""
	}
	if silent != "" { // the release would hang, which no lesser reason is worth
		return "", c, "", ""
	}
	if c, why = m.sites.follow(members, lead, at); why != "" {
		return state.CauseSameNode, c, why, ""
	}
	if c, why = escapeRoute(m, members, lead, at); why != "" {
		return state.CauseNetwork, c, why, ""
	}
	if c, why = escapeLink(m, members, lead, at); why != "" {
		return state.CauseNetwork, c, why, ""
	}
	c, why, failing := m.checks.escape(members, lead, at)
	if why != "" {
		return state.CauseCondition, c, why, ""
	}
	if failing && lead.def.Fallover != cluster.FalloverBringOffline { // for that policy escape has looked at no node
		return "", c, "", ""
	}
	if c, why = m.pairs.separate(members, lead, at); why != "" {
		if preferenceWaits(m, members, at, c.node) {
			return "", c, "", ""
		}
		return state.CauseApart, c, why, ""
	}
	if override != nil || failing {
		return "", c, "", ""
	}
	if cause, c, why, timer = m.fallback(members, lead, at); cause != "" && keptByChild(m, members) {
		return "", choice{}, "", ""
	}
	return cause, c, why, timer
}

// override returns the operator's placement of a unit.
func (m *model) override(u *unit) *state.Override {
	for _, i := range u.groups {
		if o := m.groups[i].st.Override; o != nil {
			return o
		}
	}
	return nil
}

func (m *model) lostNetwork(members []int, at int) (string, *group) {
	if len(m.nodes[at].st.NetworksDown) == 0 {
		return "", nil
	}
	for _, i := range members {
		g := &m.groups[i]
		for _, net := range g.nets {
			if m.nodes[at].st.NetworkDown(net) {
				return net, g
			}
		}
	}
	return "", nil
}

// fallback looks for a node that the policies prefer to this one, and that can take the members now.
func (m *model) fallback(members []int, lead *group, at int) (cause state.Cause, c choice, why, timer string) {
	if lead.def.Fallback != cluster.FallbackToHigherPriority && lead.def.SitePolicy != cluster.PreferPrimarySite || at == lead.list[0] {
		return "", c, "", ""
	}
	here := m.nodes[at].name
	for _, k := range m.sites.homeFirst(lead) {
		if !m.sites.fallsBack(members, lead, at, k) {
			continue
		}
		if lead.st.Dynamic != 0 && m.nodes[k].st.AbleSince <= lead.st.Dynamic && !m.checks.passedSince(members, k, lead.st.Dynamic) {
			continue // it was already available when dynamic node priority chose another
		}
		o, of := m.obstacle(members, k, situation{leaving: -1, fallback: true})
		if o.bar == barApart || o.bar == barPartnerMoves || o.bar == barUnready || o.bar == barLink {
			m.note(lead, "it does not fall back to "+m.nodes[k].name+", because "+m.sentence(of, &m.nodes[k], o))
		}
		if o.bar != barNone || m.anyMark(members, k) || preferenceWaits(m, members, at, k) {
			continue
		}
		timer = lead.def.FallbackAt
		if timer != "" && !m.dueNow[timer] {
			m.note(lead, "it returns to "+m.nodes[k].name+" when the fallback timer "+timer+" fires")
			return "", c, "", ""
		}
		why = m.nodes[k].name + " comes before " + here + " in its list and can take it"
		if lead.def.SitePolicy == cluster.PreferPrimarySite && m.sites.crosses(at, k) {
			why = m.nodes[k].name + " is in its primary site and can take it"
		}
		if timer != "" {
			why += ", and the fallback timer " + timer + " has fired"
		}
		return state.CauseFallback, choice{node: k, members: members}, why, timer
	}
	return "", c, "", ""
}

// together adds the groups that must stop because another stops. Optional moves that cost too much were never planned;
// see tooDear.
func (m *model) together() {
	for i := range m.groups {
		if g := &m.groups[i]; g.leave.cause == "" && interrupted(m.v, g) {
			for _, c := range g.children {
				m.drag(&m.groups[c], state.CauseParent, state.DueToParentOffline, "a change to its parent "+g.def.Name)
			}
		}
	}
	for changed := true; changed; {
		changed = false
		for i := range m.groups {
			g := &m.groups[i]
			changed = g.leaves != nil && m.checks.dragFollowers(g) || changed
			if g.leave.cause == "" && (g.leaves == nil || !m.isStopping(g)) {
				continue
			}
			for _, c := range g.children {
				changed = m.drag(&m.groups[c], state.CauseParent, state.DueToParentOffline, "its parent "+g.def.Name+" stops") || changed
			}
			for _, t := range g.stopTargets {
				changed = m.drag(&m.groups[t], state.CauseDependency, "", g.def.Name+" must stop, and can do so only after this group") || changed
			}
		}
	}
}

// tooDear reports whether an optional move would stop a group that must be offline first, that must not be touched, or
// that could not start again.
func (m *model) tooDear(g *group) bool {
	for _, t := range g.stopTargets {
		if m.isActive(&m.groups[t]) {
			m.note(g, "it stays on "+m.nodes[g.holder].name+", because it could stop only after "+m.groups[t].def.Name)
			return true
		}
	}
	for _, t := range g.targets {
		if up := &m.groups[t]; !m.isOnline(up) && !underWay(m, up) && (up.st.Intent == nil || up.st.Intent.To == "") {
			m.note(g, "it stays on "+m.nodes[g.holder].name+", because it could start again only after "+up.def.Name)
			return true
		}
	}
	for _, c := range descendants(m, g) {
		if ch := &m.groups[c]; ch.st.Suspended && m.isActive(ch) {
			m.note(g, "it stays on "+m.nodes[g.holder].name+", because its child "+ch.def.Name+" is suspended")
			return true
		}
	}
	return false
}

// drag stops a running dependant, which later restarts on the same node.
func (m *model) drag(g *group, cause state.Cause, due state.DueTo, why string) bool {
	if g.st.Suspended {
		return false
	}
	if g.def.Concurrent() {
		changed := false
		for r, inst := range g.insts {
			if inst == nil || !inst.Held || inst.State != state.Online && inst.State != state.Acquiring || !m.nodes[g.list[r]].st.Alive() {
				continue
			}
			if g.leaves == nil || g.leaves[r].cause == "" {
				g.setLeave(r, leaving{cause: cause, to: -1, dueTo: due, why: why})
				changed = true
			}
		}
		return changed
	}
	if g.leave.cause != "" && !g.leave.voluntary || g.status != online && g.status != acquiring {
		return false
	}
	to := g.holder
	if g.leave.cause != "" { // it wanted to move anyway
		to = g.leave.to
	}
	g.leave = leaving{cause: cause, to: to, dueTo: due, why: why}
	return true
}
