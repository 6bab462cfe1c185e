package scheduler

import (
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler/replicas"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// A copy bars a node only while it is not current or its standby does not run, and leaves no mark. state.Apply checks
// again that the copy is current, so a mistake here costs no data.

// A leniency says which copies bar a node.
type leniency int

const (
	strict    leniency = iota
	patient            // a standby that is starting does not
	ownOnly            // only that of the group itself does, not those of its same-node set
	unchecked          // none does, because the operator is naming the first source
)

// copyObstacle looks at the whole same-node set, because no member may take it where its data cannot follow.
func copyObstacle(m *model, of *group, k int) (obstacle, *group) {
	for _, i := range m.units[of.unit].groups {
		g := &m.groups[i]
		fit := replicas.Of(g.st, m.nodes[k].name)
		excused := fit == replicas.Fit || m.lenient == unchecked || m.lenient == patient && fit == replicas.Starting
		if !excused && (g == of || g.holder != k && inUse(g) && m.lenient != ownOnly) {
			return obstacle{bar: barCopy, copy: fit, of: g.st}, g
		}
	}
	return obstacle{}, nil
}

// awaitsStandby reports whether free members wait for a standby that is starting, and notes that. They wait without
// limit if no other node could take them. A takeover waits for no better node, unless that would save data.
func awaitsStandby(m *model, wanted []int, in intent, c choice) bool {
	if replicated(m, wanted) == nil {
		return false
	}
	m.lenient = patient
	best := m.choose(wanted, in, -1).node
	if m.lenient = strict; best < 0 || best == c.node {
		return false
	}
	o, g := copyObstacle(m, in.lead, best)
	if o.bar == barNone {
		return false
	}
	name := m.nodes[best].name
	worth := in.phase != state.PhaseRecover || name == in.to || name == in.override ||
		replicas.Lossy(m.def, g.st) && name == g.st.Copies.Primary
	if c.node >= 0 && (m.checks.hasty || !worth || !m.checks.within(replicas.LastNews(g.st), replicas.Patience)) {
		return false
	}
	for _, i := range wanted {
		m.groups[i].awaits, m.groups[i].wait = true, "it waits, because "+replicas.Sentence(g.st, name)
	}
	return true
}

// startOneAlone starts one member of a set whose data is scattered. Its other copies can then catch up, and it joins
// the rest.
func startOneAlone(m *model, wanted []int) {
	for _, i := range wanted {
		if g := &m.groups[i]; g.st.Copies != nil && m.ready(g) {
			m.lenient = ownOnly
			c := m.choose([]int{i}, intent{phase: state.PhaseRequest, lead: g, alone: true}, -1)
			if m.lenient = strict; c.node >= 0 {
				m.settle(g, c.node, "no node has the data of its whole same-node set yet")
				return
			}
		}
	}
}

// replicated returns the records of those members that have copies.
func replicated(m *model, members []int) (out []*state.Group) {
	for _, i := range members {
		if g := m.groups[i].st; g.Copies != nil {
			out = append(out, g)
		}
	}
	return out
}
