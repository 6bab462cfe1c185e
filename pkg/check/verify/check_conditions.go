package verify

import (
	"cmp"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// The scripts and users of conditions are checked with those of applications.
var conditionChecks = []Check{
	{ID: "V3012", Severity: api.SeverityWarning, Title: "conditions pass on all nodes of their groups", run: checkConditionsPass,
		Why: "the group does not move to this node while the condition passes on another",
		Fix: "repair what the condition checks; clmgr query condition NAME shows its state on each node"},
	{ID: "V3013", Severity: api.SeverityWarning, Title: "each condition passes somewhere", run: checkConditionsPassSomewhere,
		Why: "the group runs without what it needs, or stays offline if the condition is required",
		Fix: "repair what the condition checks, or correct it with clmgr modify condition NAME"},
}

// eachCondition calls f for each condition of each group.
func eachCondition(d *cluster.Definition, f func(g *cluster.ResourceGroup, c *cluster.Condition)) {
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		for _, name := range g.Conditions {
			if c := d.Condition(name); c != nil {
				f(g, c)
			}
		}
	}
}

// eachFailure calls f for each condition that fails on nodes of its group. everywhere means that no node is left on
// which it passes or may pass. Reports are about the active definition only.
func (in *Input) eachFailure(f func(g *cluster.ResourceGroup, c *cluster.Condition, nodes []string, everywhere bool)) {
	if !in.Active || in.Definition == nil {
		return
	}
	eachCondition(in.Definition, func(g *cluster.ResourceGroup, c *cluster.Condition) {
		nodes := slices.DeleteFunc(slices.Clone(g.Nodes), func(node string) bool {
			_, fails := in.Failing[c.Name][node]
			return !fails
		})
		if len(nodes) > 0 {
			f(g, c, nodes, len(nodes) == len(g.Nodes))
		}
	})
}

func checkConditionsPass(in *Input, h *hits) {
	in.eachFailure(func(g *cluster.ResourceGroup, c *cluster.Condition, nodes []string, everywhere bool) {
		if everywhere {
			return
		}
		for _, node := range nodes {
			hit := h.add(node, "condition "+c.Name, "it fails for group %s: %s", g.Name, cmp.Or(in.Failing[c.Name][node], "no reason is known"))
			if c.Required { // such as "this node has the primary database", which is meant to pass on one node only
				hit.as(api.SeverityInfo)
			}
		}
	})
}

func checkConditionsPassSomewhere(in *Input, h *hits) {
	in.eachFailure(func(g *cluster.ResourceGroup, c *cluster.Condition, nodes []string, everywhere bool) {
		if everywhere {
			h.add("", "condition "+c.Name, "it fails on all nodes of group %s; on node %s: %s", g.Name, nodes[0],
				cmp.Or(in.Failing[c.Name][nodes[0]], "no reason is known"))
		}
	})
}

func addUnusedConditions(d *cluster.Definition, h *hits) {
	used := map[string]bool{}
	eachCondition(d, func(_ *cluster.ResourceGroup, c *cluster.Condition) { used[c.Name] = true })
	for i := range d.Conditions {
		if name := d.Conditions[i].Name; !used[name] {
			h.add("", "condition "+name, "no group uses it").fixed("clmgr modify resource_group GROUP CONDITIONS+=" + name +
				", or delete it").Why = "a condition that no group names is never checked"
		}
	}
}
