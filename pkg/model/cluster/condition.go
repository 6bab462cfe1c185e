package cluster

import (
	"fmt"
	"maps"
	"slices"
)

// Condition returns the condition of that name, or nil.
func (d *Definition) Condition(name string) *Condition {
	return find(d.Conditions, name, func(c *Condition) string { return c.Name })
}

func (v *validator) condition(name string) *Condition {
	if i, ok := v.known["condition"][name]; ok {
		return &v.d.Conditions[i]
	}
	return nil
}

func (v resourceRules) conditions() {
	for i := range v.d.Conditions {
		c, p := &v.d.Conditions[i], fmt.Sprintf("conditions[%d]", i)
		c.Check(func(key, want, format string, args ...any) { v.add(joinPath(p, key), want, format, args...) })
		v.script(p+".script", c.Script, false)
		v.distinct(p+".processes", c.Processes)
		v.distinct(p+".ping", c.Ping)
		v.notOneNode(p+".", c.Endpoint())
		if g := v.group(c.Group); g != nil && !g.Concurrent() {
			v.add(p+".group", "a group with startup OAAN, or a same-node dependency",
				"group %s runs on one node only, so the condition would fail on all others", g.Name)
		}
		if g := v.group(c.StandbyOf); g != nil && !slices.ContainsFunc(g.Applications, v.d.isPromotable) {
			v.add(p+".standby_of", "a group with a promotable application", "group %s has no standby that answers clients", g.Name)
		}
		// A witness may be a target: it can run on the router.
		for _, n := range v.d.Nodes {
			if !n.Witness && slices.ContainsFunc(slices.Collect(maps.Values(n.Addresses)), c.Pings) {
				v.add(p+".ping", "a router or another machine", "an address belongs to node %s, where it always answers", n.Name)
			}
		}
		for _, own := range v.d.PersistentIPs {
			if c.Pings(own.Address) {
				v.add(p+".ping", "a router or another machine", "%s belongs to node %s, where it always answers", own.Address, own.Node)
			}
		}
	}
}

// conditions checks that each condition of a group can pass on all of its nodes, wherever the group runs.
func (v groupRules) conditions(p string, g *ResourceGroup) {
	v.distinct(p+"conditions", g.Conditions)
	if g.Concurrent() && len(g.Conditions) > 0 {
		v.add(p+"conditions", "leave them out, and use an application monitor",
			"a group that runs on all nodes (OAAN) cannot have conditions")
		return
	}
	for i, name := range g.Conditions {
		c, at := v.condition(name), fmt.Sprintf("%sconditions[%d]", p, i)
		if c == nil {
			continue
		}
		if c.StandbyOf == g.Name {
			v.add(at, "a second group with its own address", "condition %s would make the group flee from its own primary", name)
		}
		for _, label := range g.ServiceIPs {
			if k, ok := v.known["service_ip"][label]; ok && c.Pings(v.d.ServiceIPs[k].Address) {
				v.add(at, "a router or another machine as the target", "condition %s pings %s, the group's own address", name, label)
			}
		}
		for _, node := range g.Nodes {
			if needed := v.group(c.Group); needed != nil && needed.Concurrent() && !needed.Has(node) {
				v.add(at, fmt.Sprintf("name %s in both groups, or in neither", node),
					"condition %s can never pass on %s, which is not a node of group %s", name, node, needed.Name)
			}
		}
	}
}

func (d *Definition) isPromotable(application string) bool {
	a := d.ApplicationController(application)
	return a != nil && a.Promotable
}
