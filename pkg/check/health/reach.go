package health

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// lacksNetwork reports whether a network in which the group has an address is down on the node.
func lacksNetwork(n *api.Node, g *api.Group) bool {
	return slices.ContainsFunc(n.Networks, func(w api.NodeNetwork) bool { return w.State == api.Down && hasAddressIn(g, w.Name) })
}

func hasAddressIn(g *api.Group, network string) bool {
	return slices.ContainsFunc(g.Resources, func(r api.Resource) bool { return r.Network == network })
}

// Unreachable reports whether a group runs only where one of its addresses has no network.
func Unreachable(st *api.Status, g *api.Group) bool {
	on := g.OnlineOn()
	return len(on) > 0 && !slices.ContainsFunc(on, func(node string) bool { return st.Node(node) == nil || !lacksNetwork(st.Node(node), g) })
}

// Unanswered reports whether a group's service was found not to answer at its address.
func Unanswered(st *api.Status, g *api.Group) bool {
	return slices.ContainsFunc(st.Concerns, func(p api.Problem) bool { return p.Group == g.Name && shutsOut(st, &p) })
}

// cutOffBy lists the groups that run on a node, and have an address in a network that is down there.
func cutOffBy(st *api.Status, network, node string) (out []string) {
	for i := range st.Groups {
		if g := &st.Groups[i]; hasAddressIn(g, network) && slices.Contains(g.OnlineOn(), node) {
			out = append(out, g.Name)
		}
	}
	return out
}

// hasNoLink reports whether all networks of a node are down.
func hasNoLink(n *api.Node) bool {
	return n != nil && len(n.Networks) > 0 && !slices.ContainsFunc(n.Networks, func(w api.NodeNetwork) bool { return w.State != api.Down })
}

// Standbys lists the nodes of which nothing is known that would keep them from taking a running group over.
func Standbys(st *api.Status, g *api.Group) []string {
	if g.NoTakeover != nil {
		return nil
	}
	return slices.DeleteFunc(running(st, g.Nodes), func(node string) bool {
		in := g.On(node)
		return in == nil || in.State != api.GroupOffline || in.Failure != "" || lacksNetwork(st.Node(node), g) ||
			slices.ContainsFunc(st.Failing(g, node), func(c *api.Condition) bool { return c.Kind != api.ConditionStandby }) ||
			g.Copies != nil && !slices.Contains(g.Copies.Where(api.CopyCurrent), node) ||
			slices.ContainsFunc(st.Concerns, func(p api.Problem) bool {
				return p.Code == problem.NotReady.Code && p.Group == g.Name && p.Node == node
			})
	})
}
