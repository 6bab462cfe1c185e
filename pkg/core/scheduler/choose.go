package scheduler

import (
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler/replicas"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// This file chooses the node for a unit, or says why there is none.

// choice is the result of choose: the node (-1 if none) and the reason.
type choice struct {
	node    int
	why     string
	members []int
	dynamic bool      // by dynamic node priority
	yield   []yielder // must leave the node for lack of room
}

// purpose returns the intent and policy with which a free unit is placed.
func (m *model) purpose(wanted []int, lead *group) intent {
	in := intent{phase: lead.st.Phase, startup: lead.def.Startup, fallover: lead.def.Fallover, lead: lead, displace: !lead.retries, retry: lead.retries}
	if in.phase == state.PhaseError { // as after clear
		in.phase = state.PhaseRecover
		if lead.def.Fallover == cluster.FalloverBringOffline {
			in.phase = state.PhaseStart
		}
	}
	if o := m.override(&m.units[lead.unit]); o != nil {
		if against, _ := againstPlacement(m, wanted, o); against.bar == barNone {
			in.override = o.Node
		}
	}
	for _, i := range wanted {
		g := &m.groups[i]
		if to := g.st.Intent; to != nil && to.To != "" && in.to == "" {
			in.to, in.from = to.To, to.From
			in.dragged = to.Cause == state.CauseParent || to.Cause == state.CauseDependency
		}
		if g.st.Phase == state.PhaseRecover || g.st.Phase == state.PhaseActive {
			in.phase = state.PhaseRecover
		}
	}
	for _, i := range wanted { // the operator requested one member, so all start wherever they can
		if m.groups[i].st.Phase == state.PhaseRequest && !m.tried(wanted) {
			in.phase = state.PhaseRequest
		}
	}
	if in.fallover == cluster.FalloverBringOffline && lead.st.Intent != nil {
		switch lead.st.Intent.Cause {
		case state.CauseStopMove, state.CauseMove, state.CauseEvacuate, state.CauseDisplaced, state.CauseParent, state.CauseSameNode,
			state.CauseDependency, state.CauseFallback, state.CauseApart:
			in.fallover = cluster.FalloverToNextPriority // it was released cleanly in order to move
		case state.CauseCondition: // it does not move, but starts again where it was
			if in.to == "" { // unless the policy of its same-node set has moved it
				in.to, in.from = lead.st.Intent.From, lead.st.Intent.From
			}
		}
	}
	return in
}

// againstPlacement returns why the operator's placement does not count at present, although its node may be able.
func againstPlacement(m *model, members []int, o *state.Override) (obstacle, *group) {
	if first := m.pairs.overrules(members, o); first != nil {
		return obstacle{bar: barApart, other: first.def.Name}, &m.groups[members[0]]
	}
	if m.sites.apartFromSet(members, m.nodeIdx[o.Node]) {
		return obstacle{bar: barSiteSet, other: "its same-site set cannot run there"}, &m.groups[members[0]]
	}
	if r := shunnedLink(m, members, m.nodeIdx[o.Node]); r != nil {
		return obstacle{bar: barLink, other: r.What}, &m.groups[members[0]]
	}
	return m.checks.objection(members, m.nodeIdx[o.Node], o.Index)
}

// intent is the question that choose answers.
type intent struct {
	phase    state.Phase
	startup  cluster.Startup
	fallover cluster.Fallover
	lead     *group
	override string // the operator's placement
	to, from string // the move intended by its release
	dragged  bool   // that release was for the sake of another group
	displace bool
	retry    bool // no node could take it before; marks count less, and no group is disturbed
	alone    bool // only the most important member, because no node can take all
	calm     bool // only unmarked nodes where it disturbs no other group
	healthy  bool // some members run well where they are; calm and optional imply it
	optional bool // only nodes that the members do not avoid
	// than, unless nil, admits only nodes that fail a strict subset of these conditions and pass the rest.
	than  []finding
	among []string // see situation
	clean []string // likewise
	site  string   // unless empty, only its nodes
}

// byMeasure reports whether dynamic node priority chooses the node.
func (in *intent) byMeasure(s situation) bool {
	return in.fallover == cluster.FalloverUsingDNP && !s.startup && !s.request
}

// wasDynamic reports whether dynamic node priority chose the node that the group was released for, or that it returns
// to.
func (in *intent) wasDynamic() bool {
	to := in.lead.st.Intent
	if in.fallover != cluster.FalloverUsingDNP || to == nil {
		return false
	}
	switch to.Cause {
	case state.CauseFallback, state.CauseMove, state.CauseApart:
		return false
	case state.CauseParent, state.CauseDependency:
		return in.lead.st.Dynamic != 0
	}
	return true
}

// choose finds one node for all the members. leaving is a node that they must not use, or -1.
func (m *model) choose(members []int, in intent, leaving int) choice {
	c := m.chooseWithRoom(members, in, leaving)
	if c.node < 0 && in.displace && !in.calm && !in.optional && !in.healthy {
		if crowded := m.crowdIn(members, func() choice { return m.chooseWithRoom(members, in, leaving) }); crowded.node >= 0 {
			return crowded
		}
	}
	return c
}

func (m *model) chooseWithRoom(members []int, in intent, leaving int) choice {
	s := situation{leaving: leaving, displace: in.displace, retry: in.retry, among: in.among, clean: in.clean, healthy: in.calm || in.optional || in.healthy}.betterThan(in.than)
	for _, tolerates := range m.checks.levels(members, in.lead.list) {
		if s.picky && tolerates >= s.tolerates {
			break
		}
		s := s
		s.picky, s.tolerates = true, tolerates
		if c := chooseIn(m, members, in, s); c.node >= 0 {
			return c
		}
	}
	return chooseIn(m, members, in, s)
}

// placementOvertaken reports whether the node that an operator chose has reported a fault since, while another is ready.
func placementOvertaken(m *model, members []int, in intent) bool {
	return in.override != "" && in.fallover != cluster.FalloverBringOffline && readyElsewhere(m, members, m.nodeIdx[in.override]) &&
		unreadySince(m, members, m.override(&m.units[in.lead.unit])) != ""
}

// chooseIn is choose with one standard for conditions.
func chooseIn(m *model, members []int, in intent, s situation) choice {
	overtaken := placementOvertaken(m, members, in)
	for _, first := range [2]string{in.override, in.to} {
		k, ok := m.nodeIdx[first]
		if first == "" || !ok || overtaken && first == in.override {
			continue
		}
		if mk := m.marked(members, k, in.alone); mk == marked || mk == markedOld && (first != in.to || first == in.override) {
			continue
		}
		if first != in.override && first == in.from && (in.dragged && m.pairs.firstOn(members, k) != nil || m.sites.apartFromSet(members, k)) {
			continue // it would have to move away at once
		}
		if first != in.to && in.to != "" && in.fallover != cluster.FalloverBringOffline && shunnedLink(m, members, k) != nil {
			continue // the placement would undo the move away from that link
		}
		moved := first == in.override && first == in.to // by the operator just now, perhaps with force
		if !moved && in.phase == state.PhaseRecover && in.fallover != cluster.FalloverBringOffline && readyElsewhere(m, members, k) {
			continue // it is tried last
		}
		there := s
		there.picky = s.picky && first != in.override // see againstPlacement
		if o, _ := m.obstacle(members, k, there); o.bar == barNone {
			why := placedOn + first
			switch {
			case first == in.override:
			case first == in.from && in.lead.st.Intent != nil && in.lead.st.Intent.Cause == state.CauseCondition:
				why = first + " passes its required conditions again"
			case first == in.from:
				why = "it restarts where it ran"
			default:
				why = "it has left " + in.from + " for this"
			}
			return choice{node: k, why: why, members: members, dynamic: first != in.override && in.wasDynamic()}
		}
	}
	candidates, none := m.candidates(members, &in, &s)
	if none != "" {
		return choice{node: -1, why: none}
	}
	if in.retry {
		candidates = oldestFirst(m.v, members, candidates)
	}
	if in.site != "" {
		candidates = slices.DeleteFunc(slices.Clone(candidates), func(k int) bool { return m.sites.of[k] != in.site })
	}
	inOrder := candidates
	if !in.retry {
		inOrder = m.sites.order(members, in.lead, candidates, s.startup || s.request)
	}
	if candidates = inOrder; !s.startup && !s.request && !in.retry { // a warning is no reason to change the site
		candidates = badLinksLast(m, members, m.sites.order(members, in.lead, advisedLast(m, members, candidates), false))
	}
	if (!s.request || overtaken) && !in.retry {
		candidates = unreadyLast(m, members, candidates)
	}
	last, preferred := m.nodeIdx[replicas.Preferred(m.def, replicated(m, members))]
	if at := slices.Index(candidates, last); preferred && at > 0 && !in.retry {
		candidates = slices.Concat([]int{last}, candidates[:at], candidates[at+1:])
	}
	s.spares, s.unasked = true, true
	if candidates = m.pairs.sharedLast(members, candidates); !preferred && !in.retry {
		candidates = m.sites.withSetFirst(members, candidates)
	}
	c := m.pick(members, candidates, in, s)
	if preferred && c.node == last {
		c.why = m.nodes[last].name + " was its last primary"
	}
	if c.node >= 0 {
		c.why += m.sites.words(in.lead, c.node) + passedOver(m, members, inOrder, c.node) + m.pairs.words(members, c.node) + m.checks.words(members, in.lead, c.node)
	}
	return c
}

// candidates lists the nodes that the policy allows, the best first; or says why there are none.
func (m *model) candidates(members []int, in *intent, s *situation) (list []int, none string) {
	g := in.lead
	switch in.phase {
	case state.PhaseStart:
		s.startup = true
		if in.startup == cluster.OnlineOnHomeNode && len(g.list) > 0 {
			if !leavesHome(m, members, in) {
				return m.sites.homes(members, g), ""
			}
			in.startup = cluster.OnlineOnFirstAvailable
		}
	case state.PhaseRequest:
		s.request = true
	default:
		switch in.fallover {
		case cluster.FalloverBringOffline:
			return nil, "its failover policy BO does not move it to another node"
		case cluster.FalloverUsingDNP:
			return rankByMeasure(g.def, g.list, func(k int) state.Measures { return m.nodes[k].st.Measures }), ""
		}
	}
	return g.list, ""
}

// leavesHome reports whether the members could start on their home node, but would have to leave it at once because of
// a condition or a partner, or if its copy cannot catch up before they start. They may then start elsewhere, even with
// the startup policy OHN.
func leavesHome(m *model, members []int, in *intent) bool {
	home := in.lead.list[0]
	if o, _ := copyObstacle(m, in.lead, home); o.bar != barNone && o.copy != replicas.Starting && m.nodes[home].bar == barNone {
		return true
	}
	failing := slices.ContainsFunc(m.checks.findings(members, home), func(f finding) bool { return f.outcome == fails })
	if in.fallover == cluster.FalloverBringOffline || !failing && m.pairs.firstOn(members, home) == nil {
		return false
	}
	o, _ := m.obstacle(members, home, situation{leaving: -1, startup: true, displace: in.displace})
	return o.bar == barNone || o.bar == barCondition
}

// pick prefers the first candidate where no group is displaced, then the one where the lowest tier is displaced. It
// picks a node where the group has failed only as a last resort, if the failure is old or the operator requested it.
func (m *model) pick(members, candidates []int, in intent, s situation) choice {
	for _, worst := range [2]marking{unmarked, markedOld} {
		best, bestTier := -1, 0
		for _, k := range candidates {
			mk := m.marked(members, k, in.alone)
			if mk == marked && (s.request || s.retry && !m.setTried(members)) {
				mk = markedOld
			}
			if mk != worst || in.calm && m.anyMark(members, k) || in.optional && avoids(m, members, k) {
				continue
			}
			if o, _ := m.obstacle(members, k, s); o.bar != barNone {
				continue
			}
			tier := m.displacedTier(members, k)
			if tier < 0 {
				return choice{node: k, why: m.whyHere(k, in, s), members: members, dynamic: in.byMeasure(s)}
			}
			if best < 0 || tier < bestTier {
				best, bestTier = k, tier
			}
		}
		if best >= 0 {
			return choice{node: best, why: m.whyHere(best, in, s) + ", and it is more important than the group there", members: members, dynamic: in.byMeasure(s)}
		}
		if in.calm {
			break
		}
	}
	return m.nobody(members, candidates, in, s)
}

// marking classifies a node by the groups' earlier failures on it.
type marking int

const (
	unmarked marking = iota
	markedOld
	marked
)

// marked finds the members' worst mark on the node. During a same-node set's recovery chain, the whole set and failed
// acquisitions count too, or the set would go round in circles. If alone is set, only the members count.
func (m *model) marked(members []int, k int, alone bool) marking {
	worst := unmarked
	window := m.window()
	chain := false
	if set := m.units[m.groups[members[0]].unit].groups; len(set) > 1 && !alone && m.tried(set) {
		members, chain = set, true
	}
	for _, i := range members {
		g := &m.groups[i]
		if chain && g.status == free && notWanted(g) != "" {
			continue
		}
		mk := g.st.Marks[m.nodes[k].name]
		switch {
		case chain && contains(g.st.Tried, m.nodes[k].name):
			worst = marked
		case mk == nil:
		case mk.Kind == state.MarkApplication && m.now.Sub(mk.At) < window:
			worst = marked
		case mk.Kind == state.MarkApplication:
			worst = max(worst, markedOld)
		case chain:
			worst = marked
		}
	}
	return worst
}

// anyMark reports whether any member, or any group of their same-node set, has failed on the node. Such a node is never
// the target of a fallback.
func (m *model) anyMark(members []int, k int) bool {
	for _, i := range m.units[m.groups[members[0]].unit].groups {
		st := m.groups[i].st
		if st.Marks[m.nodes[k].name] != nil || contains(st.Tried, m.nodes[k].name) {
			return true
		}
	}
	return false
}

// avoids is like anyMark, but forgets an application's failure once the failure window has passed. It applies to moves
// that mend something, as opposed to a fallback.
func avoids(m *model, members []int, k int) bool {
	for _, i := range m.units[m.groups[members[0]].unit].groups {
		st := m.groups[i].st
		mk := st.Marks[m.nodes[k].name]
		if mk != nil && (mk.Kind != state.MarkApplication || m.now.Sub(mk.At) < m.window()) || contains(st.Tried, m.nodes[k].name) {
			m.wakeForMarks([]int{i}, k)
			return true
		}
	}
	return false
}

func contains(list []string, s string) bool {
	return slices.Contains(list, s)
}

// displacedTier returns the highest tier among the groups that the members would displace from the node, or -1 if there
// are none.
func (m *model) displacedTier(members []int, k int) int {
	tier := -1
	for _, i := range members {
		g := &m.groups[i]
		for _, mb := range g.member {
			if o := m.nodes[k].inSet[mb.set]; o >= 0 && o != i {
				tier = max(tier, m.tierIn(&m.groups[o], mb.set))
			}
		}
	}
	return tier
}

// whyHere says by which policy the node was chosen.
func (m *model) whyHere(k int, in intent, s situation) string {
	n := m.nodes[k].name
	switch {
	case s.startup && in.startup == cluster.OnlineOnHomeNode && k != in.lead.list[0]:
		return n + " is its home node in that site"
	case s.request:
		return n + " is the first node of its list that can take it"
	case s.startup && in.startup == cluster.OnlineOnHomeNode:
		return n + " is its home node"
	case s.startup && in.startup == cluster.OnlineUsingDistribution:
		return n + " is the first node of its list without another group of the policy OUDP"
	case s.startup:
		return n + " is the first available node"
	case in.fallover == cluster.FalloverUsingDNP:
		return n + " is the best node by dynamic node priority" + measureWords(in.lead.def, m.nodes[k].st.Measures)
	}
	return n + " is the next available node"
}

// nobody explains, node by node, why no candidate can take the members.
func (m *model) nobody(members, candidates []int, in intent, s situation) choice {
	c := choice{node: -1}
	var why []string
	failedAt := map[string]int{} // failure -> its place in why
	for _, k := range candidates {
		o, of := m.obstacle(members, k, s)
		if o.bar == barHere {
			continue
		}
		if o.bar == barNone {
			o, of = obstacle{bar: barMarked}, m.markedMember(members, k)
			m.wakeForMarks(members, k)
		}
		sentence := m.sentence(of, &m.nodes[k], o)
		if failure := describeFailure(of.st, m.nodes[k].name); o.bar == barTried && failure != "" { // often it is the same on all nodes
			if at, ok := failedAt[failure]; ok {
				why[at] += ", " + m.nodes[k].name
				continue
			}
			failedAt[failure], sentence = len(why), problem.ReleasedStartFailed+m.nodes[k].name
		}
		why = append(why, sentence)
	}
	for failure, at := range failedAt {
		why[at] += failure
	}
	switch {
	case s.startup && in.startup == cluster.OnlineOnHomeNode:
		c.why = "it starts only on its home node (OHN): " + strings.Join(why, "; ")
	case len(why) == 0:
		c.why = "its list has no other node"
	default:
		c.why = "no node can take it: " + strings.Join(why, "; ")
	}
	return c
}

// wakeForMarks schedules a new plan for when the node's marks become older than the failure window.
func (m *model) wakeForMarks(members []int, k int) {
	var until time.Time
	for _, i := range members {
		if mk := m.groups[i].st.Marks[m.nodes[k].name]; mk != nil && mk.Kind == state.MarkApplication {
			if at := mk.At.Add(m.window()); at.After(until) {
				until = at
			}
		}
	}
	if until.After(m.now) {
		m.wake(until)
	}
}

// window returns how long a node is avoided after an application fails there.
func (m *model) window() time.Duration {
	if w := m.def.Settings.FailureWindow; w > 0 {
		return w
	}
	return time.Hour
}

func (m *model) markedMember(members []int, k int) *group {
	for _, i := range m.units[m.groups[members[0]].unit].groups {
		if m.groups[i].st.Marks[m.nodes[k].name] != nil {
			return &m.groups[i]
		}
	}
	return &m.groups[members[0]]
}
