package scheduler

import (
	"cmp"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// releases decides which groups can stop now because their dependants have stopped.
func (m *model) releases() {
	last := m.def.Settings.ReleaseOrder
	for i := range m.groups {
		if g := &m.groups[i]; len(last) == 0 || !slices.Contains(last, g.def.Name) {
			m.release(g)
		}
	}
	for _, g := range m.listed(last) {
		m.release(g)
	}
}

func (m *model) release(g *group) {
	if g.def.Concurrent() {
		m.releasesConcurrent(g)
		return
	}
	if g.leave.cause == "" || g.status != online && g.status != acquiring && g.status != stuck {
		return
	}
	first := m.stopsBefore(g)
	if first == "" {
		first = m.lastInTurn(g, g.holder)
	}
	if first != "" {
		m.note(g, "it stops after "+first)
		return
	}
	m.decideRelease(g, g.holder, g.inst, &g.leave)
}

func (m *model) releasesConcurrent(g *group) {
	for r := range g.leaves {
		if g.leaves[r].cause == "" {
			continue
		}
		if m.lastRunning(g) {
			if first := m.stopsBefore(g); first != "" {
				m.note(g, "it stops after "+first)
				continue
			}
		}
		if first := cmp.Or(m.checks.leavesFirst(g, g.list[r]), m.lastInTurn(g, g.list[r])); first != "" {
			m.note(g, "it stops after "+first)
			continue
		}
		m.decideRelease(g, g.list[r], g.insts[r], &g.leaves[r])
	}
}

// lastRunning reports whether no instance would remain in service once the leaving ones are gone. Only then do
// dependants stop first.
func (m *model) lastRunning(g *group) bool {
	for r, inst := range g.insts {
		if inst != nil && inst.State == state.Online && g.leaves[r].cause == "" && m.nodes[g.list[r]].st.Alive() {
			return false
		}
	}
	return true
}

// stopsBefore returns a group that must be offline before g stops, or "" if there is none.
func (m *model) stopsBefore(g *group) string {
	for _, list := range [2][]int{g.children, g.stopTargets} {
		for _, o := range list {
			if other := &m.groups[o]; m.isActive(other) && !other.st.Suspended {
				return other.def.Name
			}
		}
	}
	return ""
}

func (m *model) decideRelease(g *group, k int, inst *state.Instance, l *leaving) {
	if g.onlyStops { // see SuspendedStops
		m.nodes[k].stops = append(m.nodes[k].stops, g.def.Name)
		return
	}
	to := ""
	if l.to >= 0 {
		to = m.nodes[l.to].name
	}
	m.res.Decisions = append(m.res.Decisions, Decision{Op: OpRelease, Group: g.def.Name, Node: m.nodes[k].name, Incarnation: inst.Incarnation,
		Generation: inst.Generation, Cause: l.cause, To: to, DueTo: l.dueTo, Reason: l.why})
}

// acquires decides which groups can start now because their dependencies are online and nothing actually blocks them.
func (m *model) acquires() {
	first := m.def.Settings.AcquisitionOrder
	for _, g := range m.listed(first) {
		m.acquire(g)
	}
	rest := func(g *group) bool { return len(first) == 0 || !slices.Contains(first, g.def.Name) }
	for _, u := range m.order {
		for _, i := range m.units[u].groups {
			if g := &m.groups[i]; rest(g) {
				m.acquire(g)
			}
		}
	}
	for i := range m.groups {
		if g := &m.groups[i]; g.def.Concurrent() && rest(g) {
			m.acquire(g)
		}
	}
}

func (m *model) acquire(g *group) {
	switch {
	case g.def.Concurrent():
		m.acquiresConcurrent(g)
	case g.status != free:
	case g.target < 0:
		if g.wait != "" {
			m.note(g, g.wait)
		}
	default:
		m.startIfClear(g, g.target, g.st.Generation, g.why)
	}
}

func (m *model) acquiresConcurrent(g *group) {
	for r, k := range g.list {
		if why := m.concurrentBar(g, r); why != "" {
			if i := g.insts[r]; i == nil || !i.Held {
				m.res.Notes = append(m.res.Notes, Note{Group: g.def.Name, Node: m.nodes[k].name, Sentence: why})
			}
			continue
		}
		based := uint64(0)
		if i := g.insts[r]; i != nil {
			based = i.Generation
		}
		m.startIfClear(g, k, based, m.nodes[k].name+" is available, and the group runs on all available nodes")
	}
}

// concurrentBar returns why no instance starts on the node at position r of the list, or "" if one may.
func (m *model) concurrentBar(g *group, r int) string {
	n := &m.nodes[g.list[r]]
	inst := g.insts[r]
	switch {
	case inst != nil && (inst.Held || inst.State == state.Unmanaged):
		return "it is " + string(inst.State) + " there"
	case g.st.Offline:
		return wantsOffline
	case g.st.Suspended || g.onlyStops:
		return "it is suspended"
	case inst != nil && inst.State == state.Error && m.instanceInError(inst) != "":
		return m.instanceInError(inst)
	case n.bar != barNone:
		return m.sentence(g, n, obstacle{bar: n.bar})
	case n.manual && !(g.st.Override != nil && g.st.Override.Node == n.name):
		return m.sentence(g, n, obstacle{bar: barManual})
	case slices.Contains(g.st.OfflineOn, n.name):
		return problem.ReleasedOperator + "wants it offline there"
	}
	return m.concurrentLack(g, n)
}

// concurrentLack returns what the node lacks for an instance, or "" if it lacks nothing.
func (m *model) concurrentLack(g *group, n *node) string {
	switch {
	case n.evac:
		return n.name + " will be reset"
	case n.def.Capacity > 0 && g.def.Weight > 0 && n.load+g.def.Weight > n.def.Capacity:
		return m.sentence(g, n, obstacle{bar: barCapacity})
	}
	for _, net := range g.nets {
		if n.st.NetworkDown(net) {
			return m.sentence(g, n, obstacle{bar: barNetwork, other: net})
		}
	}
	return ""
}

// startIfClear decides the acquisition, or notes what it waits for.
func (m *model) startIfClear(g *group, k int, based uint64, why string) {
	n := &m.nodes[k]
	if wait := m.startsAfter(g, k); wait != "" {
		m.note(g, wait)
		return
	}
	n.actual += g.def.Weight
	reason, freed := why, freedBy(g, m.nodes)
	switch {
	case g.st.Phase == state.PhaseError && !g.def.Concurrent():
		reason = "another try after an error; " + why
	case freed == why && g.st.Intent != nil:
		reason = why + "; it has left " + g.st.Intent.From
	case freed != "" && freed != why && freed != wantsOffline && g.st.Phase != state.PhaseStart: // how the previous run of services ended is not a cause of this start
		reason = freed + "; " + why
	}
	d := Decision{Op: OpAcquire, Group: g.def.Name, Node: n.name, Incarnation: n.st.Incarnation, Generation: based, Dynamic: g.dynamic, Reason: reason}
	if freed != "" {
		d.Requires = append(d.Requires, freed)
	}
	for _, p := range g.parents {
		d.Requires = append(d.Requires, m.groups[p].def.Name+" is online")
	}
	for _, t := range g.targets {
		d.Requires = append(d.Requires, m.groups[t].def.Name+" is online")
	}
	m.res.Decisions = append(m.res.Decisions, d)
}

// startsAfter returns what an acquisition waits for, or "" if it can start.
func (m *model) startsAfter(g *group, k int) string {
	if why := Awaited(m.v, g.def.Name); why != "" {
		return "it waits, because " + why
	}
	for _, p := range g.parents {
		if up := &m.groups[p]; !m.serves(up) {
			return "it starts after its parent " + up.def.Name + m.awaitedOf(up)
		}
		if up := &m.groups[p]; downByChange(m.v, up) {
			return "it starts after the change of its parent " + up.def.Name + " is done"
		}
	}
	for _, t := range g.targets {
		if up := &m.groups[t]; !m.serves(up) {
			return "it starts after " + up.def.Name + m.awaitedOf(up)
		}
	}
	if wait := returnsTooSoon(m, g, k); wait != "" {
		return wait
	}
	// A group that a condition names may have been told to stop since this one was placed.
	for _, f := range m.checks.findings([]int{g.index}, k) {
		if f.outcome == fails && f.condition.Required {
			return "it waits, because " + f.String()
		}
	}
	for _, c := range g.children {
		if ch := &m.groups[c]; m.isActive(ch) && !ch.st.Suspended && !m.isOnline(g) && !m.v.StartsBesideChildren(g.def.Name) {
			return "it starts after its child " + ch.def.Name + " has stopped"
		}
	}
	for _, s := range g.stopSources {
		if o := &m.groups[s]; m.isStopping(o) {
			return "it starts after " + o.def.Name + " has stopped"
		}
	}
	if g.unit >= 0 {
		for _, i := range m.units[g.unit].groups {
			if o := &m.groups[i]; o != g && o.status != free && o.holder >= 0 && o.holder != k && o.inst.Held {
				return "it starts after " + o.def.Name + " of its same-node set has left " + m.nodes[o.holder].name
			}
		}
	}
	for _, mb := range g.member {
		for _, i := range m.setOf[mb.set] {
			o := &m.groups[i]
			// Do not go by the holder, because after a forced configuration a group may be held on several nodes.
			if there := o.st.Instances[m.nodes[k].name]; o != g && (there != nil && there.Held || m.startedNow(o, k)) {
				return "it starts after " + o.def.Name + " has left " + m.nodes[k].name
			}
		}
	}
	if n := &m.nodes[k]; n.def.Capacity > 0 && g.def.Weight > 0 && n.actual+g.def.Weight > n.def.Capacity {
		return "it starts when " + n.name + " has room for its weight"
	}
	if first := m.inTurn(g, k); first != "" {
		return "it starts after " + first + ", which comes before it on " + m.nodes[k].name
	}
	return ""
}

// awaitedOf says what a dependant awaits of a group that does not serve.
func (m *model) awaitedOf(up *group) string {
	if m.servesSoon(up) {
		return " serves"
	}
	return " is online"
}

// isStopping reports whether the group is going offline, and has not got there yet.
func (m *model) isStopping(g *group) bool {
	if !g.def.Concurrent() {
		return g.status == releasing || g.leave.cause != "" && g.status != free
	}
	stopping := false
	for r, i := range g.insts {
		if i == nil || !i.Held || !m.nodes[g.list[r]].st.Alive() {
			continue
		}
		going := i.State == state.Releasing || g.leaves != nil && g.leaves[r].cause != ""
		if !going && (i.State == state.Online || i.State == state.Acquiring) {
			return false // it keeps running elsewhere
		}
		stopping = stopping || going
	}
	return stopping
}

// startedNow reports whether this plan already starts the group on the node.
func (m *model) startedNow(o *group, k int) bool {
	if o.status != free || o.target != k {
		return false
	}
	for i := range m.res.Decisions {
		if d := &m.res.Decisions[i]; d.Op == OpAcquire && d.Group == o.def.Name {
			return true
		}
	}
	return false
}

// giveUps ends the recovery chains of groups that no node can take.
func (m *model) giveUps() {
	for i := range m.groups {
		g := &m.groups[i]
		for r := range g.insts {
			m.giveUpInstance(g, r)
		}
		if g.def.Concurrent() || g.status != free || g.target >= 0 || len(g.st.Tried) == 0 || g.st.Phase != state.PhaseRecover ||
			g.st.Offline || g.st.Suspended || g.blocked || g.awaits || m.unitMoves(g) || len(m.units[g.unit].groups) > 1 && m.unitPlanned(g) {
			continue
		}
		last := g.st.Tried[len(g.st.Tried)-1]
		why, network := g.wait, false
		for _, k := range g.list {
			o, _ := m.obstacle([]int{i}, k, situation{leaving: -1})
			network = network || o.bar == barNetwork
		}
		if g.def.Fallover == cluster.FalloverBringOffline {
			network = false
		}
		if freed := freedBy(g, m.nodes); freed != "" && freed != why {
			why = freed + "; " + why
		}
		m.res.Decisions = append(m.res.Decisions, Decision{Op: OpGiveUp, Group: g.def.Name, Node: last, Generation: m.v.Based(g.def.Name, last),
			ForNetwork: network, Retry: m.nextRetry(g), Reason: why})
	}
}

// unitMoves reports whether another member of the group's set is moving, in which case the group will follow it.
func (m *model) unitMoves(g *group) bool {
	for _, i := range m.units[g.unit].groups {
		if o := &m.groups[i]; o != g && (o.status == releasing || o.status == acquiring || o.leave.cause != "" && o.status == online) {
			return true
		}
	}
	return false
}

// unitPlanned reports whether another member of the set is about to start, in which case the group may follow it.
func (m *model) unitPlanned(g *group) bool {
	for _, i := range m.units[g.unit].groups {
		if o := &m.groups[i]; o != g && o.status == free && o.target >= 0 {
			return true
		}
	}
	return false
}

// resets decides that an emptied node gives up its lease.
func (m *model) resets() {
	for k := range m.nodes {
		n := &m.nodes[k]
		if !n.evac || n.st.Resetting != "" {
			continue
		}
		stuckGroup := ""
		busy := false
		for i := range m.groups {
			g := &m.groups[i]
			if g.holder == k && !g.st.Suspended && (g.status == online || g.status == acquiring || g.status == releasing) {
				busy = true
			}
			if g.holder == k && g.status == stuck && stuckGroup == "" && g.def.OnReleaseFailure != cluster.OnReleaseFailureError {
				stuckGroup = g.def.Name
			}
			for r, inst := range g.insts {
				if g.list[r] != k || inst == nil || !inst.Held || g.st.Suspended {
					continue
				}
				busy = busy || inst.State == state.Online || inst.State == state.Acquiring || inst.State == state.Releasing
				if inst.State == state.Error && stuckGroup == "" && g.def.OnReleaseFailure == cluster.OnReleaseFailureReset {
					stuckGroup = g.def.Name
				}
			}
		}
		if !busy {
			m.res.Decisions = append(m.res.Decisions, Decision{Op: OpReset, Node: n.name, Incarnation: n.st.Incarnation,
				Reason: "group " + stuckGroup + " could not be released there, and its ON_RELEASE_FAILURE is " + m.def.Group(stuckGroup).OnReleaseFailure})
		}
	}
}

// timersFire commits that a fallback timer has fired, once all that it causes has begun.
func (m *model) timersFire() {
	for i := range m.def.FallbackTimers {
		name := m.def.FallbackTimers[i].Name
		if !m.dueNow[name] {
			continue
		}
		pending := false
		for j := range m.groups {
			pending = pending || m.groups[j].leave.timer == name && m.groups[j].leave.cause != ""
		}
		if !pending {
			m.res.Decisions = append(m.res.Decisions, Decision{Op: OpTimer, Timer: name, Due: m.v.Timers[name].Due,
				Reason: "the fallback timer " + name + " has fired"})
		}
	}
}
