package scheduler

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Every move of a healthy group that no operator has asked for passes package scheduler. The planner finds such a move only
// while its cause holds and a ready node is better off, so the gate measures how long the planner has kept finding it.
// When a switch comes back port by port, the last node is therefore not worse off for long enough.

// A motive is a group's reason to leave a node.
type motive struct {
	group, node string
	cause       state.Cause
}

// A Planner plans for a leader, and remembers how long each move of a healthy group has been due. The zero value is
// ready for use, so a new leader begins these waits anew.
type Planner struct {
	spells map[motive]*Spell
	found  map[motive]bool // by the plan under construction
	now    lease.Instant
	opens  lease.Instant // when the first wait ends; 0 if there is none
}

// Plan is like the function Plan, but holds back the moves whose cause has not lasted yet.
func (p *Planner) Plan(v *state.State, now lease.Instant, wall time.Time) Result {
	if v == nil || v.Definition == nil {
		return Result{}
	}
	if p.spells == nil {
		p.spells, p.found = map[motive]*Spell{}, map[motive]bool{}
	}
	clear(p.found)
	p.now, p.opens = now, 0
	m := newModel(v, wall)
	m.planner = p
	m.decide()
	for key, s := range p.spells {
		if !p.found[key] && s.Observe(false, now, StopPatience(v, key.node)) == 0 {
			delete(p.spells, key)
		}
	}
	return m.res
}

// Due reports whether a wait of the last plan has ended, whatever was done to the wall clock since.
func (p *Planner) Due(now lease.Instant) bool { return p.opens != 0 && now >= p.opens }

// observe records that the plan has found a motive, and returns how long it has lasted.
func (p *Planner) observe(key motive, patience time.Duration) time.Duration {
	if p.spells[key] == nil {
		p.spells[key] = &Spell{}
	}
	p.found[key] = true
	lasted := p.spells[key].Observe(true, p.now, patience)
	if end := p.now.Add(patience - lasted); lasted < patience && (p.opens == 0 || end < p.opens) {
		p.opens = end
	}
	return lasted
}

// passGate reports whether running members may leave now, and adds the evidence to the reason. A plan without a
// Planner is a prediction, and assumes that the cause will last.
func passGate(m *model, members []int, l *leaving) bool {
	if m.planner == nil {
		return true
	}
	g, to := &m.groups[members[0]], m.nodes[l.to].name
	c := StopCase{Holds: true, Patience: patienceFor(m, members, l), Refuge: unreadyFor(m, members, l.to) == ""}
	c.Lasted = m.planner.observe(motive{g.def.Name, m.nodes[g.holder].name, l.cause}, c.Patience)
	if c.Passes() {
		l.why += c.Evidence(to)
		return true
	}
	if c.Refuge {
		m.wake(m.now.Add(c.Patience - c.Lasted))
		m.note(g, l.why+"; "+g.def.Name+" moves to "+to+" if this lasts for "+c.Patience.String())
	}
	return false
}

// patienceFor returns how long the cause of a move must last.
func patienceFor(m *model, members []int, l *leaving) time.Duration {
	at := m.groups[members[0]].holder
	begun := slices.ContainsFunc(members, func(i int) bool {
		return m.groups[i].paused || slices.ContainsFunc(stoppedWith(m, &m.groups[i]), func(j int) bool { return m.groups[j].paused })
	})
	switch {
	case begun: // dependants have stopped for this move, perhaps under another leader
		return 0
	case l.cause == state.CauseCondition, l.timer != "": // they have settings of their own
		return 0
	case l.cause == state.CauseDisk: // the holder has waited
		return 0
	case l.cause == state.CauseCopy: // the service runs on the wrong data, so it is not healthy
		return 0
	case l.cause != state.CauseNetwork:
		return StopPatience(m.v, "")
	}
	network, _ := m.lostNetwork(members, at)
	// Without a lost network the cause is a bad link. The holder has waited for that, as it has for a silent network.
	if network == "" || slices.ContainsFunc(m.v.Concerns, func(r concern.Raised) bool {
		return r.Code == concern.NetworkSilent && r.Node == m.nodes[at].name && r.Object == network
	}) {
		return 0
	}
	return StopPatience(m.v, m.nodes[at].name)
}

// unreadyFor returns what the node has reported against starting one of the members, or "".
func unreadyFor(m *model, members []int, k int) string {
	if m.unready == nil {
		m.unready = m.v.Concerns.Unready()
	}
	for _, i := range members {
		if why := m.unready(m.groups[i].def.Name, m.nodes[k].name); why != "" {
			return why
		}
		if heldUp(m, &m.groups[i]) {
			return Awaited(m.v, m.groups[i].def.Name)
		}
	}
	return ""
}

// unreadySince is like unreadyFor, for what the node has reported since the operator chose it. The operator knew the rest.
func unreadySince(m *model, members []int, o *state.Override) string {
	unready := slices.DeleteFunc(slices.Clone(m.v.Concerns), func(r concern.Raised) bool { return !r.Since.After(o.At) }).Unready()
	for _, i := range members {
		if why := unready(m.groups[i].def.Name, o.Node); why != "" {
			return why
		}
	}
	return ""
}

// unreadyLast puts the nodes that have reported a fault behind the others, also behind those of another site. A start
// that fails there may not be undone, and then blocks the group. Before them come those with a full state disk, which
// would start the group and hand it on. It leaves none out.
func unreadyLast(m *model, members, candidates []int) []int {
	if len(m.v.Concerns) == 0 {
		return candidates
	}
	var first, full, last []int
	for _, k := range candidates {
		switch {
		case unreadyFor(m, members, k) != "":
			last = append(last, k)
		case m.v.Concerns.HasFullDisk(m.nodes[k].name):
			full = append(full, k)
		default:
			first = append(first, k)
		}
	}
	return slices.Concat(first, full, last)
}

// readyElsewhere reports whether node k has reported a fault, and another node of the members' list is up and has not.
func readyElsewhere(m *model, members []int, k int) bool {
	return len(m.v.Concerns) > 0 && unreadyFor(m, members, k) != "" && slices.ContainsFunc(m.groups[members[0]].list, func(other int) bool {
		return m.nodes[other].bar == barNone && unreadyFor(m, members, other) == ""
	})
}

// SuspendedStops returns the suspended groups whose turn has come in a forced stop of the node's services. The log takes
// no decision about a suspended group, so the node releases them by itself, as it would at the end of its lease.
func SuspendedStops(v *state.State, node string, now time.Time) []string {
	if n := v.Node(node); n == nil || n.Services != state.ServicesStopping || !stopIsForced(v, node) {
		return nil
	}
	m := newModel(v, now)
	m.decide()
	return m.nodes[m.nodeIdx[node]].stops
}

// liftSuspension lets the plan order the stop of a suspended group on a node whose services are stopped by force, as
// at a shutdown. The group stays suspended, so it starts nowhere.
func liftSuspension(m *model, g *group) {
	if !g.st.Suspended || !slices.ContainsFunc(g.list, func(k int) bool {
		n := m.nodes[k].st
		return n.Services == state.ServicesStopping && m.v.Instance(g.def.Name, n.Name).Held && stopIsForced(m.v, n.Name)
	}) {
		return
	}
	lifted := *g.st
	lifted.Suspended = false
	g.st, g.onlyStops = &lifted, true
}

// stopIsForced reports whether a forced stop was requested since the node's services last started.
func stopIsForced(v *state.State, node string) bool {
	for _, e := range slices.Backward(v.Events(0)) {
		if e.Node == node && (e.Name == state.EventNodeDownForced || e.Name == state.EventNodeUp) {
			return e.Name == state.EventNodeDownForced
		}
	}
	return false
}
