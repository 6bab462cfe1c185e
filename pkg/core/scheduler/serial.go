package scheduler

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// Groups start and stop concurrently on a node, unless the definition serialises them (PowerHA's processing order). A
// group waits only for work in progress on its node, never for work that has yet to start. So no order can block a
// group for ever, even if it contradicts a dependency.

// listed returns the groups of such an order.
func (m *model) listed(order []string) []*group {
	var out []*group
	for _, name := range order {
		if i, ok := m.grpIdx[name]; ok {
			out = append(out, &m.groups[i])
		}
	}
	return out
}

// inTurn returns the group whose start on the node this one waits for, or "" if it is this one's turn.
func (m *model) inTurn(g *group, k int) string {
	for _, o := range m.listed(m.def.Settings.AcquisitionOrder) {
		if o != g && m.underWay(o, k, OpAcquire, state.Acquiring) {
			return o.def.Name
		}
	}
	return ""
}

// lastInTurn returns the group whose stop on the node this one waits for, or "" if it is this one's turn.
func (m *model) lastInTurn(g *group, k int) string {
	if !slices.Contains(m.def.Settings.ReleaseOrder, g.def.Name) {
		return ""
	}
	for i := range m.groups {
		if o := &m.groups[i]; o != g && m.underWay(o, k, OpRelease, state.Releasing) {
			return o.def.Name
		}
	}
	return ""
}

// underWay reports whether the group is in the state on the node, or enters it through this plan.
func (m *model) underWay(o *group, k int, op Op, s state.InstanceState) bool {
	node := &m.nodes[k]
	if o.st.Suspended {
		return false
	}
	if i := o.st.Instances[node.name]; i != nil && i.Held && i.State == s && node.st.Alive() {
		return true
	}
	return slices.ContainsFunc(m.res.Decisions, func(d Decision) bool { return d.Op == op && d.Group == o.def.Name && d.Node == node.name })
}
