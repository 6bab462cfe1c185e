package scheduler

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Awaited says which nodes a group's start waits for after a cold start of the cluster, and for how long. It returns ""
// if there are none.
func Awaited(v *state.State, group string) string {
	nodes := v.Awaited(group)
	if len(nodes) == 0 || v.Definition.Group(group).Concurrent() {
		return ""
	}
	if node := stillRunsOn(v, v.Definition.Group(group)); node != "" {
		return node + " may still run " + group + " by a decision that the cluster has lost, and must stop it first"
	}
	first, has := nodes[0], " has"
	if len(nodes) > 1 {
		has = " have"
	}
	return fmt.Sprintf("%s%s not answered since the cluster's start, and may still run %s. That wait ends after %.0f s of silence",
		strings.Join(nodes, " and "), has, group, lease.WholeSeconds(v.Nodes[first].Unaccounted.Lease).Seconds())
}

// stillRunsOn returns a node that has named an exclusive group in its account, or "".
func stillRunsOn(v *state.State, g *cluster.ResourceGroup) string {
	for _, node := range v.Awaited(g.Name) {
		if !g.Concurrent() && len(v.Nodes[node].Unaccounted.Groups) > 0 {
			return node
		}
	}
	return ""
}

// heldUp reports whether a group that is stopped now would have to wait for a node. A node that is alive gives its first
// account at once.
func heldUp(m *model, g *group) bool {
	return !g.def.Concurrent() && slices.ContainsFunc(m.v.Awaited(g.def.Name), func(node string) bool {
		n := m.v.Nodes[node]
		return !n.Alive() || len(n.Unaccounted.Groups) > 0
	})
}
