package cluster

import (
	"fmt"
	"slices"
	"strings"
)

// dependencies checks that each relation between groups is complete, that none contradicts another, and that there are
// no cycles.
func (v dependencyRules) dependencies() {
	seen := map[string]int{}
	for i := range v.d.Dependencies {
		x, p := &v.d.Dependencies[i], fmt.Sprintf("dependencies[%d]", i)
		if !v.form(p, x) {
			continue
		}
		if first, twice := seen[x.Name()]; twice {
			v.add(p, "name each dependency once", "dependencies[%d] is the same", first)
			continue
		}
		seen[x.Name()] = i
		if len(x.SameNode)+len(x.SameSite) > 0 || x.DifferentNodes != nil {
			v.set(p, x)
		}
		if len(x.Apart) > 0 {
			v.set(p, x)
			v.apart(p, x)
		}
	}
	v.orders()
	v.oneRelation()
	v.sameNodeSets()
	v.differentNodesSets()
}

// form checks that exactly one of the forms is given, and that it is complete.
func (v dependencyRules) form(p string, x *Dependency) bool {
	const want = "{parent: a, child: b}, {start: a, after: b}, {stop: a, after: b}, {same_node: [a, b]}, " +
		"{different_nodes: {high: [a], low: [b]}}, {same_site: [a, b]} or {apart_if_possible: [a, b]}"
	var forms []string
	for _, f := range []struct {
		name  string
		given bool
	}{{"parent/child", x.Parent != "" || x.Child != ""}, {"start/after", x.Start != ""}, {"stop/after", x.Stop != ""},
		{"same_node", x.SameNode != nil}, {"different_nodes", x.DifferentNodes != nil}, {"apart_if_possible", x.Apart != nil},
		{"same_site", x.SameSite != nil}} {
		if f.given {
			forms = append(forms, f.name)
		}
	}
	switch {
	case len(forms) == 0:
		v.add(p, want, "the dependency is empty")
		return false
	case len(forms) > 1:
		v.add(p, "one dependency for each", "%s cannot be in one dependency", strings.Join(forms, " and "))
		return false
	case x.After != "" && x.Start == "" && x.Stop == "":
		v.add(p+".after", want, "after belongs to start or stop, not to %s", forms[0])
		return false
	case !x.Whole():
		v.add(p, want, "%s needs at least two groups", forms[0])
		return false
	}
	if g := x.Groups(); x.SameNode == nil && x.SameSite == nil && x.DifferentNodes == nil && g[0] == g[1] {
		v.add(p, "two groups", "%s cannot depend on itself", x.Groups()[0])
		return false
	}
	return true
}

// set checks one same-node set, same-site set, different-nodes set or pair that stays apart by itself.
func (v dependencyRules) set(p string, x *Dependency) {
	members := x.Groups()
	for i, name := range members {
		if slices.Contains(members[:i], name) {
			v.add(p, "name each once", "%s is in the set twice", name)
		}
		if g := v.group(name); g != nil && g.Concurrent() {
			v.add(p, "groups that run on one node", "group %s runs on all nodes (OAAN), so it cannot be in such a set", name)
		}
	}
	if len(x.SameNode) > 0 {
		v.commonNode(p, x.SameNode)
	}
}

// commonNode checks that the members of a same-node set have a node in common.
func (v dependencyRules) commonNode(p string, members []string) {
	var common []string
	for i, name := range members {
		g := v.group(name)
		if g == nil {
			return
		}
		if i == 0 {
			common = slices.Clone(g.Nodes)
			continue
		}
		common = slices.DeleteFunc(common, func(n string) bool { return !g.Has(n) })
	}
	if len(common) == 0 {
		v.add(p+".same_node", "lists with a common node", "no node is in the lists of all these groups: %s", strings.Join(members, ", "))
	}
}

func (v *validator) group(name string) *ResourceGroup {
	if i, ok := v.known["resource_group"][name]; ok {
		return &v.d.ResourceGroups[i]
	}
	return nil
}

// orders checks that no start and no stop waits for itself, and that no group is more important than itself.
func (v dependencyRules) orders() {
	start, stop, yields := Waits{}, Waits{}, Waits{}
	for i, x := range v.d.Dependencies {
		p := fmt.Sprintf("dependencies[%d]", i)
		start.Add(x.Child, x.Parent, p)
		start.Add(x.Start, x.After, p)
		stop.Add(x.Parent, x.Child, p) // A parent stops only when its children have.
		stop.Add(x.Stop, x.After, p)
		if len(x.Apart) == 2 {
			yields.Add(x.Apart[1], x.Apart[0], p)
		}
	}
	for i, g := range v.d.ResourceGroups {
		for k, name := range g.Conditions {
			if c := v.condition(name); c != nil {
				p := fmt.Sprintf("resource_groups[%d].conditions[%d]", i, k)
				start.Add(g.Name, c.Group, p)
				stop.Add(c.Group, g.Name, p)
			}
		}
	}
	for _, c := range slices.Concat(start.Circles("starts after"), stop.Circles("stops after"), yields.Circles("gives way to")) {
		v.add(c.ClosedBy, "remove one of these dependencies", "the dependencies form a circle: %s", c.Text)
	}
}

// apart checks a pair of groups that stay apart if possible against the other dependencies.
func (v dependencyRules) apart(p string, x *Dependency) {
	if len(x.Apart) != 2 {
		v.add(p, "two groups, the more important one first", "apart_if_possible has %d groups", len(x.Apart))
		return
	}
	first, second := x.Apart[0], x.Apart[1]
	parents := Waits{}
	for i, o := range v.d.Dependencies {
		parents.Add(o.Child, o.Parent, "")
		switch groups := o.Groups(); {
		case !slices.Contains(groups, first) || !slices.Contains(groups, second):
		case o.SameNode != nil:
			v.add(p, "one of the two", "%s and %s must run on one node because of dependencies[%d], so they cannot stay apart", first, second, i)
		case o.DifferentNodes != nil:
			v.add(p, "one of the two", "%s and %s may never share a node because of dependencies[%d], but this allows it", first, second, i)
		}
	}
	if parents.Reaches(first, second) {
		v.add(p, "name the parent first", "%s needs its parent %s, so it would stop whenever %s moves away from it", first, second, second)
	}
}

// oneRelation reports a parent and child that also have a start-after dependency. That is redundant in one direction
// and contradictory in the other.
func (v dependencyRules) oneRelation() {
	type pair struct{ a, b string }
	family := map[pair]int{}
	for i, x := range v.d.Dependencies {
		if x.Parent != "" && x.Child != "" {
			family[pair{x.Parent, x.Child}] = i
		}
	}
	for i, x := range v.d.Dependencies {
		if x.Start == "" || x.After == "" {
			continue
		}
		for _, p := range []pair{{x.Start, x.After}, {x.After, x.Start}} {
			if first, ok := family[p]; ok {
				v.add(fmt.Sprintf("dependencies[%d]", i), "one of the two", "%s and %s are already parent and child in dependencies[%d]", x.Start, x.After, first)
			}
		}
	}
}

// tierOf returns the name of the tier that lists the group.
func (t *DifferentNodes) tierOf(group string) string {
	switch {
	case slices.Contains(t.High, group):
		return "high"
	case slices.Contains(t.Intermediate, group):
		return "intermediate"
	}
	return "low"
}

// sameNodeSets checks that no group is in two of them.
func (v dependencyRules) sameNodeSets() {
	in := map[string]int{}
	for i, x := range v.d.Dependencies {
		for k, g := range x.SameNode {
			if first, twice := in[g]; twice && first != i {
				v.add(fmt.Sprintf("dependencies[%d].same_node[%d]", i, k), "one larger set", "group %s is already in a same-node set, dependencies[%d]", g, first)
				continue
			}
			in[g] = i
		}
	}
}

// differentNodesSets checks that no group is in two such sets, that no two members must also share a node, and that
// groups which must share a node have the same tier, because displacing one of them would displace all.
func (v dependencyRules) differentNodesSets() {
	together := map[string]int{}
	for i, x := range v.d.Dependencies {
		for _, g := range x.SameNode {
			together[g] = i
		}
	}
	in := map[string]int{}
	type place struct{ group, tier string }
	tiers := map[int]place{} // by same-node set: the first of its members that is in a different-nodes set
	for i, x := range v.d.Dependencies {
		if x.DifferentNodes == nil {
			continue
		}
		p := fmt.Sprintf("dependencies[%d].different_nodes", i)
		sets := map[int]string{}
		for _, g := range x.DifferentNodes.All() {
			if first, twice := in[g]; twice && first != i {
				v.add(p, "one larger set", "group %s is already in a different-nodes set, dependencies[%d]", g, first)
				continue
			}
			in[g] = i
			s, ok := together[g]
			if !ok {
				continue
			}
			if other, both := sets[s]; both && other != g {
				v.add(p, "one of the two", "%s and %s must run on one node because of dependencies[%d], so they cannot run on different nodes", other, g, s)
				continue
			}
			sets[s] = g
			tier := x.DifferentNodes.tierOf(g)
			if first, twice := tiers[s]; twice && first.tier != tier {
				v.add(p, "the same tier for both", "%s and %s must run on one node because of dependencies[%d], but %s is %s while %s is %s", first.group, g, s,
					g, tier, first.group, first.tier)
				continue
			}
			tiers[s] = place{g, tier}
		}
	}
}
