package scheduler

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// model holds the state with its relations indexed, and the plan under construction. It is built once per plan.
type model struct {
	among []string // the groups of the operator's request (Admit)

	v   *state.State
	def *cluster.Definition
	now time.Time
	res Result

	nodes   []node
	nodeIdx map[string]int
	groups  []group
	grpIdx  map[string]int
	units   []unit
	order   []int   // units, the most important first
	sets    int     // number of different-nodes sets
	setOf   [][]int // their members
	dueNow  map[string]bool
	votes   *VoteCount // for explanations only; nil if not counted

	lenient leniency
	planner *Planner                        // nil in a prediction
	unready func(group, node string) string // see unreadyFor
	advice  concern.Board
	links   concern.Board // see linkReports

	checks checks
	pairs  pairs
	sites  sites
}

// node is a member with the load that the plan has put on it.
type node struct {
	name   string
	st     *state.Node
	def    *cluster.Node
	bar    bar   // why it can take nothing; barNone if it can
	manual bool  // acquires nothing by itself
	load   int   // weights that stay or come, as planned
	actual int   // weights that are held now
	spread int   // groups with startup OUDP, as planned
	inSet  []int // by different-nodes set: the group that has the node, as planned; -1 for none
	evac   bool  // must be evacuated, because it will give up its lease

	stops []string // the suspended groups that it should stop now
}

// status is the condition of an exclusive group.
type status int

const (
	free status = iota
	acquiring
	online
	releasing
	stuck     // its release has failed
	unknown   // held on a silent node, or by a boot whose end is not proven
	unmanaged // not managed by the cluster (its holder may be proven dead)
)

type group struct {
	def    *cluster.ResourceGroup
	st     *state.Group
	list   []int // node indexes in the group's order
	nets   []string
	status status
	holder int // node index, or -1
	inst   *state.Instance
	insts  []*state.Instance // for concurrent groups, by position in the list

	parents, children        []int // parent/child
	targets, sources         []int // start-after: groups that this one waits for, and that wait for it
	stopTargets, stopSources []int // stop-after: groups that stop before this one, and after it
	index, unit              int
	member                   []membership
	priority, depth          int // priority raised to that of dependants; longest chain of parents and targets above

	conditions []*cluster.Condition
	followers  []int     // groups with a condition that names this one
	requirers  []int     // those for which the condition is required
	requires   []int     // groups that its own required conditions name
	partners   []partner // groups from which it stays apart if possible

	target  int    // the planned node, or -1
	why     string // why there
	dynamic bool   // chosen there by dynamic node priority
	wait    string // why it is not placed
	leave   leaving
	leaves  []leaving // for concurrent groups, by position in the list
	retries bool      // no node could take it, and it is retried automatically
	blocked bool      // waits for a parent or a start-after target that nobody brings online
	paused  bool      // has stopped for another group's move, and is placed as if it still ran
	awaits  bool      // waits to learn whether its conditions pass, or for a standby

	onlyStops bool // suspended, but its node goes down
}

type membership struct{ set, tier int }

// leaving is a decision to release that has not been ordered relative to others yet.
type leaving struct {
	cause     state.Cause
	to        int // node index, or -1
	dueTo     state.DueTo
	why       string
	voluntary bool // may be postponed indefinitely
	timer     string
}

// unit is a group or a same-node set, which is placed as a whole. lead is its most important group.
type unit struct {
	groups []int
	lead   int
}

func newModel(v *state.State, now time.Time) *model {
	d := v.Definition
	m := &model{v: v, def: d, now: now, nodes: make([]node, len(d.Nodes)), nodeIdx: make(map[string]int, len(d.Nodes)),
		groups: make([]group, len(d.ResourceGroups)), grpIdx: make(map[string]int, len(d.ResourceGroups))}
	for i := range d.Dependencies {
		if d.Dependencies[i].DifferentNodes != nil {
			m.sets++
		}
	}
	m.advice = v.Concerns.Advice()
	m.links = linkReports(v)
	m.indexNodes()
	m.indexGroups()
	m.indexDependencies()
	m.rank()
	m.sortUnits()
	m.checks.m, m.pairs.m, m.sites.m = m, m, m
	m.sites.index()
	m.checks.index()
	m.pairs.index()
	m.dueTimers()
	return m
}

func (m *model) indexNodes() {
	taken := make([]int, m.sets*len(m.nodes))
	for i := range taken {
		taken[i] = -1
	}
	for i := range m.def.Nodes {
		d := &m.def.Nodes[i]
		m.nodeIdx[d.Name] = i
		st := m.v.Nodes[d.Name]
		if st == nil {
			st = &state.Node{Name: d.Name}
		}
		m.nodes[i] = node{name: d.Name, st: st, def: d, bar: nodeBar(st), manual: st.Services == state.ServicesManual,
			inSet: taken[i*m.sets : (i+1)*m.sets : (i+1)*m.sets]}
	}
}

func (m *model) indexGroups() {
	total := 0
	for i := range m.def.ResourceGroups {
		total += len(m.def.ResourceGroups[i].Nodes)
	}
	lists := make([]int, 0, total)
	hasIP := make(map[string]string, len(m.def.ServiceIPs))
	for i := range m.def.ServiceIPs {
		hasIP[m.def.ServiceIPs[i].Name] = m.def.ServiceIPs[i].Network
	}
	for i := range m.def.ResourceGroups {
		d := &m.def.ResourceGroups[i]
		m.grpIdx[d.Name] = i
		g := &m.groups[i]
		g.def, g.st, g.index, g.holder, g.target, g.unit, g.priority = d, m.v.Groups[d.Name], i, -1, -1, -1, d.Priority
		if g.st == nil {
			g.st = &state.Group{Name: d.Name, Phase: state.PhaseStart}
		}
		from := len(lists)
		for _, n := range d.Nodes {
			if k, ok := m.nodeIdx[n]; ok {
				lists = append(lists, k)
			}
		}
		g.list = lists[from:len(lists):len(lists)]
		g.nets = networks(d, hasIP)
		liftSuspension(m, g)
		m.locate(g)
		m.lookAtRetry(g)
	}
}

// networks is cluster.Definition.NetworksOf with an index.
func networks(d *cluster.ResourceGroup, ofIP map[string]string) []string {
	var out []string
	if d.Network != "" {
		out = append(out, d.Network)
	}
	for _, ip := range d.ServiceIPs {
		if net := ofIP[ip]; net != "" && !slices.Contains(out, net) {
			out = append(out, net)
		}
	}
	return out
}

// locate finds the group's status and holder.
func (m *model) locate(g *group) {
	if g.def.Concurrent() {
		g.insts = make([]*state.Instance, len(g.list))
		for r, n := range g.list {
			g.insts[r] = g.st.Instances[m.nodes[n].name]
			if i := g.insts[r]; i != nil && i.Held {
				m.nodes[n].actual += g.def.Weight
			}
		}
		return
	}
	for name, i := range g.st.Instances {
		k, ok := m.nodeIdx[name]
		if !ok {
			continue
		}
		s := m.statusOf(&m.nodes[k], i)
		if s == unmanaged && !i.Held && g.st.Phase == state.PhaseRequest {
			s = free // its holder is proven dead, and the operator wants it elsewhere
		}
		if i.Held {
			m.nodes[k].actual += g.def.Weight
		}
		if s == free || g.holder >= 0 && (s < g.status || s == g.status && k > g.holder) {
			continue // several only after a forced configuration; the worst counts
		}
		g.status, g.holder, g.inst = s, k, i
	}
}

func (m *model) statusOf(n *node, i *state.Instance) status {
	switch {
	case i.State == state.Unmanaged:
		return unmanaged
	case !i.Held:
		return free
	case i.Incarnation != n.st.Incarnation || !n.st.Alive() || i.State == state.Unknown:
		return unknown
	case i.State == state.Acquiring:
		return acquiring
	case i.State == state.Online:
		return online
	case i.State == state.Releasing:
		return releasing
	}
	return stuck
}

func (m *model) indexDependencies() {
	set := 0
	m.setOf = make([][]int, m.sets)
	m.units = make([]unit, 0, len(m.groups))
	singles := make([]int, len(m.groups))
	for i := range m.def.Dependencies {
		d := &m.def.Dependencies[i]
		switch {
		case d.Parent != "":
			m.link(d.Parent, d.Child, func(p, c int) {
				m.groups[p].children = append(m.groups[p].children, c)
				m.groups[c].parents = append(m.groups[c].parents, p)
			})
		case d.Start != "":
			m.link(d.After, d.Start, func(t, s int) {
				m.groups[t].sources = append(m.groups[t].sources, s)
				m.groups[s].targets = append(m.groups[s].targets, t)
			})
		case d.Stop != "":
			m.link(d.After, d.Stop, func(t, s int) {
				m.groups[t].stopSources = append(m.groups[t].stopSources, s)
				m.groups[s].stopTargets = append(m.groups[s].stopTargets, t)
			})
		case d.SameNode != nil:
			m.sameNode(d.SameNode)
		case d.DifferentNodes != nil:
			for tier, names := range [][]string{d.DifferentNodes.Low, d.DifferentNodes.Intermediate, d.DifferentNodes.High} {
				for _, name := range names {
					if g, ok := m.grpIdx[name]; ok {
						m.groups[g].member = append(m.groups[g].member, membership{set, tier})
						m.setOf[set] = append(m.setOf[set], g)
					}
				}
			}
			set++
		}
	}
	for i := range m.groups {
		if m.groups[i].unit < 0 && !m.groups[i].def.Concurrent() {
			m.groups[i].unit = len(m.units)
			singles[i] = i
			m.units = append(m.units, unit{groups: singles[i : i+1 : i+1], lead: i})
		}
	}
}

func (m *model) link(first, second string, f func(int, int)) {
	a, okA := m.grpIdx[first]
	b, okB := m.grpIdx[second]
	if okA && okB {
		f(a, b)
	}
}

// sameNode turns a set into one unit. Its lead is the member with the highest priority, with ties broken by definition
// order.
func (m *model) sameNode(names []string) {
	var u unit
	for _, name := range names {
		g, ok := m.grpIdx[name]
		if !ok || m.groups[g].def.Concurrent() || m.groups[g].unit >= 0 {
			continue
		}
		m.groups[g].unit = len(m.units)
		u.groups = append(u.groups, g)
	}
	if len(u.groups) == 0 {
		return
	}
	slices.SortFunc(u.groups, func(a, b int) int {
		if d := cmp.Compare(m.groups[b].def.Priority, m.groups[a].def.Priority); d != 0 {
			return d
		}
		return a - b
	})
	u.lead = u.groups[0]
	m.units = append(m.units, u)
}

// rank raises each group's priority to that of its dependants, and computes the depth of its dependencies.
func (m *model) rank() {
	for pass := 0; pass < len(m.groups); pass++ { // no chain is longer, and cycles are refused earlier
		changed := false
		for i := range m.groups {
			g := &m.groups[i]
			for _, list := range [2][]int{g.parents, g.targets} {
				for _, p := range list {
					up := &m.groups[p]
					if g.priority > up.priority {
						up.priority, changed = g.priority, true
					}
					if up.depth+1 > g.depth && up.depth < len(m.groups) {
						g.depth, changed = up.depth+1, true
					}
				}
			}
		}
		if !changed {
			return
		}
	}
}

// sortUnits puts the most important units first. It sorts by priority, then dependencies before dependants, then (for
// startup by distribution) by shorter node list, then by definition order. Within a different-nodes set the higher tier
// comes first.
func (m *model) sortUnits() {
	m.order = make([]int, len(m.units))
	for i := range m.order {
		m.order[i] = i
	}
	slices.SortStableFunc(m.order, func(a, b int) int { return compare(&m.groups[m.units[a].lead], &m.groups[m.units[b].lead]) })
	if m.sets == 0 {
		return
	}
	placeOf := make([]int, len(m.units))
	for p, u := range m.order {
		placeOf[u] = p
	}
	for set := 0; set < m.sets; set++ {
		m.sortTiers(set, placeOf)
	}
}

// compare is negative if x comes before y.
func compare(x, y *group) int {
	switch {
	case x.priority != y.priority:
		return cmp.Compare(y.priority, x.priority)
	case x.depth != y.depth:
		return x.depth - y.depth
	case x.def.Startup != cluster.OnlineUsingDistribution || y.def.Startup != cluster.OnlineUsingDistribution:
		return 0
	}
	if needed, other := len(x.children)+len(x.sources) > 0, len(y.children)+len(y.sources) > 0; needed != other {
		if needed {
			return -1
		}
		return 1
	}
	if len(x.list) != len(y.list) {
		return len(x.list) - len(y.list)
	}
	return cmp.Compare(x.def.Name, y.def.Name)
}

// sortTiers reorders the units that have a member in the set, using only the positions that they already occupy.
func (m *model) sortTiers(set int, placeOf []int) {
	var places []int
	for _, i := range m.setOf[set] {
		if u := m.groups[i].unit; u >= 0 && !slices.Contains(places, placeOf[u]) {
			places = append(places, placeOf[u])
		}
	}
	slices.Sort(places)
	members := make([]int, len(places))
	for i, p := range places {
		members[i] = m.order[p]
	}
	slices.SortStableFunc(members, func(a, b int) int { return m.tierOf(b, set) - m.tierOf(a, set) })
	for i, p := range places {
		m.order[p], placeOf[members[i]] = members[i], p
	}
}

func (m *model) tierOf(u, set int) int {
	for _, g := range m.units[u].groups {
		if t := m.tierIn(&m.groups[g], set); t >= 0 {
			return t
		}
	}
	return -1
}

// dueTimers finds the fallback timers that are due, and when the next will be.
func (m *model) dueTimers() {
	for i := range m.def.FallbackTimers {
		t := m.v.Timers[m.def.FallbackTimers[i].Name]
		switch {
		case t == nil || t.Due.IsZero():
		case !m.now.Before(t.Due):
			if m.dueNow == nil {
				m.dueNow = map[string]bool{}
			}
			m.dueNow[t.Name] = true
		default:
			m.wake(t.Due)
		}
	}
}

func (m *model) wake(at time.Time) {
	if m.res.Next.IsZero() || at.Before(m.res.Next) {
		m.res.Next = at
	}
}

func (m *model) note(g *group, sentence string) {
	m.res.Notes = append(m.res.Notes, Note{Group: g.def.Name, Sentence: sentence})
}

// isOnline reports whether the group is in service, so that its dependants may run.
func (m *model) isOnline(g *group) bool {
	if !g.def.Concurrent() {
		return g.status == online || g.status == unmanaged && g.inst.Held && m.nodes[g.holder].st.Alive()
	}
	for r, i := range g.insts {
		if m.runs(g, r, i) {
			return true
		}
	}
	return false
}

// runs reports whether the instance of a concurrent group is running, held by its node's current boot. An instance
// shown as UNMANAGED after its node died or rebooted cannot support dependants.
func (m *model) runs(g *group, r int, i *state.Instance) bool {
	if i == nil || !i.Held || i.State != state.Online && i.State != state.Unmanaged {
		return false
	}
	st := m.nodes[g.list[r]].st
	return st.Alive() && i.Incarnation == st.Incarnation
}

// serves reports whether the group's dependants may start. A monitor that cannot tell holds nothing back.
func (m *model) serves(g *group) bool {
	return m.stays(g, func(s state.Service) bool { return !s.Down() })
}

// servesSoon is like serves, but also true while the group's applications start or restart.
func (m *model) servesSoon(g *group) bool {
	return m.stays(g, func(s state.Service) bool { return s != state.ServiceFailed })
}

// hasFailed reports whether the group stays online, but will not serve without an operator.
func (m *model) hasFailed(g *group) bool {
	return !m.servesSoon(g) && m.stays(g, func(state.Service) bool { return true })
}

// stays reports whether the group is online with an instance whose service will do, and is to remain so.
func (m *model) stays(g *group, willDo func(state.Service) bool) bool {
	if !g.def.Concurrent() {
		return m.isOnline(g) && g.leave.cause == "" && willDo(g.st.Service(g.inst))
	}
	for r, i := range g.insts {
		if m.runs(g, r, i) && (g.leaves == nil || g.leaves[r].cause == "") && willDo(g.st.Service(i)) {
			return true
		}
	}
	return false
}

// isUnknown reports whether it is unknown if the group is in service.
func (m *model) isUnknown(g *group) bool {
	if !g.def.Concurrent() {
		return g.status == unknown || g.status == unmanaged && g.inst.Held && !m.nodes[g.holder].st.Alive()
	}
	if m.isOnline(g) {
		return false
	}
	for r, i := range g.insts {
		if i != nil && i.Held && !m.nodes[g.list[r]].st.Alive() {
			return true
		}
	}
	return false
}

// isActive reports whether the group is running, starting or stopping on a node that the cluster can still control.
func (m *model) isActive(g *group) bool {
	if !g.def.Concurrent() {
		return g.status == acquiring || g.status == online || g.status == releasing
	}
	for r, i := range g.insts {
		if i != nil && i.Held && i.State != state.Error && i.State != state.Unmanaged && m.nodes[g.list[r]].st.Alive() {
			return true
		}
	}
	return false
}
