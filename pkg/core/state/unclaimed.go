package state

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Unclaimed reports whether the cluster has never started the group (a concurrent one: on this node), and the node's
// cluster services are stopped. Whatever of the group runs there was started by a person or by another cluster manager.
// The node leaves it alone, so that the start of its services can take it over.
func Unclaimed(s *State, group, node string) bool {
	d, n := s.definition(group), s.Nodes[node]
	return d != nil && n != nil && d.Has(node) && (n.Services == ServicesOff || n.Services == ServicesUnmanaged) &&
		s.Based(group, node) == 0 && !s.Instance(group, node).Held && (d.Concurrent() || free(s.Groups[group]))
}

// claim gives an unclaimed group to the node on which it was found running. It is held there, so no other node can have
// it, and UNMANAGED, because no lease covers it yet. The start of the node's services adopts it like any other such
// group. If it would then fall back, it is placed where it is, because a move was not asked for.
func claim(t *tx, d *cluster.ResourceGroup, c *Acquire) {
	t.begins(d, c)
	t.turn(t.instance(d.Name, c.Node), Unmanaged, c.Reason)
	if !d.Concurrent() && slices.ContainsFunc(d.Nodes, func(to string) bool { return t.s.Definition.FallsBack(d, c.Node, to) }) {
		t.group(d.Name).Override = &Override{Node: c.Node, By: t.e.Command.By, At: t.at()}
	}
}
