// Package rest checks where groups run once a simulated cluster has come to rest, with all nodes up. It compares the
// definition with what is true on the machines, and shares no code with the scheduler. From the state it takes only what
// excuses a placement: an operator's choice, and nodes that a failure has marked.
package rest

import (
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// The names of the promises.
const (
	Required = "required condition"
	Passing  = "passing node"
	Apart    = "apart"
)

// A Cluster is a cluster at rest.
type Cluster struct {
	State   *state.State
	Runs    func(group, node string) bool
	Failing func(condition, node string) bool // for the conditions that nodes check
}

// Check returns the first broken promise and a sentence, or two empty strings.
func (c Cluster) Check() (promise, text string) {
	d := c.State.Definition
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		at := c.where(g)
		if at == "" || g.Concurrent() {
			continue
		}
		if name := c.failure(g, at, true); name != "" {
			return Required, fmt.Sprintf("%s runs on %s, where %s fails", g.Name, at, name)
		}
		if name := c.failure(g, at, false); name != "" && g.Fallover != cluster.FalloverBringOffline && !c.pinned(g.Name) {
			if k := slices.IndexFunc(g.Nodes, func(n string) bool { return c.better(g, n, at) && !c.taken(g, n) && !c.keptInSite(g, at, n) }); k >= 0 {
				return Passing, fmt.Sprintf("%s stays on %s, where %s fails, and %s passes more", g.Name, at, name, g.Nodes[k])
			}
		}
	}
	for _, x := range d.Dependencies {
		if len(x.Apart) == 0 {
			continue
		}
		first, second := d.Group(x.Apart[0]), d.Group(x.Apart[1])
		at := c.where(second)
		if o := c.State.Group(second.Name).Override; at == "" || at != c.where(first) || o != nil && o.Node == at ||
			c.stops(second.Name, first.Name) || c.pinned(second.Name) {
			continue
		}
		for _, n := range second.Nodes {
			if c.open(second, n) && !c.partnerOn(second.Name, n) && !c.keptInSite(second, at, n) {
				return Apart, fmt.Sprintf("%s runs beside %s on %s, and %s could take it", second.Name, first.Name, at, n)
			}
		}
	}
	return "", ""
}

// Barred reports whether a required condition keeps the group off all its nodes, or one that it needs is offline for
// that reason.
func (c Cluster) Barred(group string) bool {
	d := c.State.Definition
	g := d.Group(group)
	for _, x := range d.Dependencies {
		if x.Child == group && c.Barred(x.Parent) || x.Start == group && c.Barred(x.After) {
			return true
		}
	}
	barred := slices.DeleteFunc(slices.Clone(g.Nodes), func(n string) bool { return c.failure(g, n, true) == "" })
	return len(barred) > 0 && !slices.ContainsFunc(g.Nodes, func(n string) bool { return !slices.Contains(barred, n) && !c.taken(g, n) })
}

// CrowdedOut reports whether the group has the startup policy OUDP, and each of its nodes runs another such group.
func (c Cluster) CrowdedOut(g *cluster.ResourceGroup) bool {
	free := func(node string) bool {
		return !slices.ContainsFunc(c.State.Definition.ResourceGroups, func(o cluster.ResourceGroup) bool {
			return o.Startup == cluster.OnlineUsingDistribution && c.Runs(o.Name, node)
		})
	}
	return g.Startup == cluster.OnlineUsingDistribution && !slices.ContainsFunc(g.Nodes, free)
}

// FailsSomewhere reports whether a required condition of the group fails on one of its nodes.
func (c Cluster) FailsSomewhere(g *cluster.ResourceGroup) bool {
	return slices.ContainsFunc(g.Nodes, func(n string) bool { return c.failure(g, n, true) != "" })
}

// where returns the first node that runs the group, or "".
func (c Cluster) where(g *cluster.ResourceGroup) string {
	if k := slices.IndexFunc(g.Nodes, func(n string) bool { return c.Runs(g.Name, n) }); k >= 0 {
		return g.Nodes[k]
	}
	return ""
}

// failure returns a condition of the group that fails on the node, or "".
func (c Cluster) failure(g *cluster.ResourceGroup, node string, onlyRequired bool) string {
	for _, name := range g.Conditions {
		if (c.State.Definition.Condition(name).Required || !onlyRequired) && c.fails(name, node) {
			return name
		}
	}
	return ""
}

func (c Cluster) fails(condition, node string) bool {
	if group := c.State.Definition.Condition(condition).Group; group != "" {
		return !c.Runs(group, node)
	}
	return c.Failing(condition, node)
}

// better reports whether the node fails a strict subset of the group's conditions that the other node fails.
func (c Cluster) better(g *cluster.ResourceGroup, node, other string) bool {
	only := func(a, b string) bool {
		return slices.ContainsFunc(g.Conditions, func(name string) bool { return c.fails(name, a) && !c.fails(name, b) })
	}
	return only(other, node) && !only(node, other)
}

// open reports whether nothing speaks against moving the group to the node.
func (c Cluster) open(g *cluster.ResourceGroup, node string) bool {
	return c.failure(g, node, false) == "" && !c.taken(g, node)
}

// taken reports whether something other than a condition speaks against the node.
func (c Cluster) taken(g *cluster.ResourceGroup, node string) bool {
	st := c.State.Group(g.Name)
	return st.Marks[node] != nil || slices.Contains(st.OfflineOn, node) || slices.ContainsFunc(c.State.Definition.Dependencies, func(x cluster.Dependency) bool {
		return x.DifferentNodes != nil && c.otherOn(x.Groups(), g.Name, node)
	})
}

// keptInSite reports whether the way between the nodes changes the site of a group that may not do that alone.
func (c Cluster) keptInSite(g *cluster.ResourceGroup, from, to string) bool {
	d := c.State.Definition
	return d.SiteOf(from) != d.SiteOf(to) && (d.WaitsAtSiteFailure(g.Name) || d.SameSiteSet(g.Name) != nil)
}

func (c Cluster) partnerOn(group, node string) bool {
	return slices.ContainsFunc(c.State.Definition.Dependencies, func(x cluster.Dependency) bool { return c.otherOn(x.Apart, group, node) })
}

// otherOn reports whether the group is in the set, and another member runs on the node.
func (c Cluster) otherOn(set []string, group, node string) bool {
	return slices.Contains(set, group) && slices.ContainsFunc(set, func(o string) bool { return o != group && c.Runs(o, node) })
}

// stops reports whether the stop of a group takes the other one with it.
func (c Cluster) stops(group, other string) bool {
	return group == other || slices.ContainsFunc(c.State.Definition.Dependencies, func(x cluster.Dependency) bool {
		return x.Parent == group && c.stops(x.Child, other)
	})
}

// pinned reports whether the group, or a descendant, may stop only after a group that runs and would not stop with it.
func (c Cluster) pinned(group string) bool {
	d := c.State.Definition
	return slices.ContainsFunc(d.Dependencies, func(x cluster.Dependency) bool {
		return x.Stop != "" && c.stops(group, x.Stop) && !c.stops(group, x.After) && c.where(d.Group(x.After)) != ""
	})
}
