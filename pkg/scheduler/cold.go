package scheduler

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// Awaited says which nodes a group's start waits for after a cold start of the cluster, and for how long. It returns ""
// if there are none.
func Awaited(v *state.State, group string) string {
	nodes := v.Awaited(group)
	if len(nodes) == 0 || v.Definition.Group(group).Concurrent() {
		return ""
	}
	first := nodes[0]
	if len(v.Nodes[first].Unaccounted.Groups) > 0 {
		return first + " may still run " + group + " by a decision that the cluster has lost, and must stop it first"
	}
	has := " has"
	if len(nodes) > 1 {
		has = " have"
	}
	return fmt.Sprintf("%s%s not answered since the cluster's start, and may still run %s. Without an answer that wait ends after %.0f s",
		strings.Join(nodes, " and "), has, group, lease.WholeSeconds(v.Nodes[first].Unaccounted.Lease).Seconds())
}

// heldUp reports whether a group that is stopped now would have to wait for a node. A node that is alive gives its first
// account at once.
func heldUp(m *model, g *group) bool {
	return !g.def.Concurrent() && slices.ContainsFunc(m.v.Awaited(g.def.Name), func(node string) bool {
		n := m.v.Nodes[node]
		return !n.Alive() || len(n.Unaccounted.Groups) > 0
	})
}
