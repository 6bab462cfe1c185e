package keepalived

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

// A group is a sync group, or a router that is in none.
type group struct {
	name    string
	routers []*router
	syncs   []instance // the vrrp_sync_group of each node that has one
	nodes   []*node    // by priority
	result  cluster.ResourceGroup
}

func (g *group) object() importer.Object { return importer.Group(g.name) }

// blocks lists the group's instances and sync groups on all nodes.
func (g *group) blocks() []instance {
	var all []instance
	for _, r := range g.routers {
		all = append(all, r.instances...)
	}
	return append(all, g.syncs...)
}

// formGroups joins the routers that a sync group joins on any node.
func (t *translation) formGroups(routers []*router) []*group {
	var groups []*group
	groupOf := map[*statement]*group{}
	for _, r := range routers {
		groups = append(groups, &group{routers: []*router{r}})
		for _, i := range r.instances {
			groupOf[i.statement] = groups[len(groups)-1]
		}
	}
	for _, n := range t.nodes {
		if n.assumed() {
			continue
		}
		for _, s := range n.root.all("vrrp_sync_group") {
			var joint *group
			for _, name := range syncMembers(s) {
				g := groupOf[n.declared[[2]string{"instance", name}]]
				if joint = cmp.Or(joint, g); g == nil || g == joint {
					continue
				}
				for _, i := range g.blocks() {
					groupOf[i.statement] = joint
				}
				joint.routers, joint.syncs = append(joint.routers, g.routers...), append(joint.syncs, g.syncs...)
				g.routers = nil
			}
			if joint == nil {
				t.dropped(s, noEffect+"it names no instance of this file")
			} else {
				joint.syncs = append(joint.syncs, instance{s, n})
			}
		}
	}
	groups = slices.DeleteFunc(groups, func(g *group) bool { return len(g.routers) == 0 })
	for _, g := range groups {
		g.name = t.NewName("resource_group", slices.Concat(g.syncs, g.routers[0].instances)[0].arg(1))
	}
	return groups
}

func syncMembers(s *statement) []string {
	var names []string
	for _, entry := range s.listed("group") {
		names = append(names, entry.words...)
	}
	return names
}

func (t *translation) translateGroup(g *group) {
	r := t.of(g.name)
	g.result = cluster.ResourceGroup{Name: g.name, Startup: cluster.OnlineOnFirstAvailable}
	for _, i := range g.blocks() {
		r.outcome(i.statement, g.object(), t.blockRemarks(g, i)...)
	}
	t.rank(g)
	for _, router := range g.routers {
		if !sameNodes(router, g.routers[0]) {
			r.refuse(router.instances[0].statement, "the instances of its sync group are not all on the same nodes")
		}
		t.serviceAddresses(g, router)
	}
	t.checks(g)
	t.routes(g)
	standby := t.hooks(g)
	t.Def.ResourceGroups = append(append(t.Def.ResourceGroups, g.result), standby...)
	for _, i := range g.blocks() {
		for _, s := range i.all("smtp_alert") {
			s.reported = true // by mail
		}
		for _, list := range i.all(lists...) {
			t.closeList(r, i, list)
		}
		r.rest(i.statement, instanceVerdicts)
	}
}

// lists names the blocks of an instance whose entries are reported one by one.
var lists = []string{"virtual_ipaddress", "virtual_ipaddress_excluded", "unicast_peer", "virtual_routes", "virtual_rules",
	"track_script", "track_process", "track_file", "track_interface", "group"}

func (t *translation) closeList(r reporter, in instance, list *statement) {
	list.reported = true
	for _, s := range list.entries() {
		if s.opens {
			r.refuse(s.as(list.keyword()), "an entry of this list cannot have a block; look for a missing }")
		}
		if list.keyword() == "group" && in.keyword() == "vrrp_sync_group" {
			s.reported = true // with the sync group
		}
	}
	switch {
	case !list.opens || len(list.words) > 1:
		r.refuse(list, "its entries must be in braces")
	case len(list.block) == 0:
		r.dropped(list, noEffect+"it is empty")
	}
	r.rest(list, nil)
}

func (t *translation) blockRemarks(g *group, i instance) []string {
	var remarks []string
	if i.arg(1) != g.name && (len(g.syncs) == 0 || i.keyword() == "vrrp_sync_group") {
		remarks = append(remarks, "the group is named "+g.name)
	}
	for _, name := range syncMembers(i.statement) {
		if i.node.declared[[2]string{"instance", name}] == nil {
			remarks = append(remarks, "its member "+name+" does not exist")
		}
	}
	for _, n := range t.nodes {
		switch {
		case n.assumed():
		case !g.routers[0].on(n):
			remarks = append(remarks, "the file of "+n.name+" lacks it, so the group does not run there")
		case i.keyword() == "vrrp_sync_group" && !slices.ContainsFunc(g.syncs, func(s instance) bool { return s.node == n }):
			remarks = append(remarks, "the file of "+n.name+" lacks it, but the addresses stay together there too")
		}
	}
	return remarks
}

func sameNodes(a, b *router) bool {
	return len(a.instances) == len(b.instances) &&
		!slices.ContainsFunc(a.instances, func(i instance) bool { return !b.on(i.node) })
}

const defaultPriority = 100

// priority returns the instance's priority, and whether the file tells it.
func (i instance) priority() (int, bool) {
	s := i.last("priority")
	n, err := strconv.Atoi(s.arg(1))
	if err != nil || n < 1 || n > 255 {
		return defaultPriority, s == nil
	}
	return n, true
}

func (i instance) master() bool { return i.last("state").arg(1) == "MASTER" }

// preempts reports whether the instance takes the address back. keepalived ignores nopreempt in the state MASTER.
func (i instance) preempts() bool {
	s := i.last("nopreempt", "preempt")
	return s == nil || s.keyword() == "preempt" || i.master()
}

// byPriority returns the router's instances, the best first.
func (r *router) byPriority() []instance {
	score := func(i instance) int {
		priority, _ := i.priority()
		if i.master() {
			return 2*priority + 1
		}
		return 2 * priority
	}
	return slices.SortedStableFunc(slices.Values(r.instances), func(a, b instance) int { return score(b) - score(a) })
}

// lead returns by how much the best priority exceeds the next, and whether the files tell.
func (r *router) lead() (int, bool) {
	if len(r.instances) < 2 {
		return 0, false
	}
	ranked := r.byPriority()
	first, firstKnown := ranked[0].priority()
	second, secondKnown := ranked[1].priority()
	return first - second, firstKnown && secondKnown
}

// rank sets the order of the group's nodes, and its fallback policy.
func (t *translation) rank(g *group) {
	first := g.routers[0]
	ranked := first.byPriority()
	for _, i := range ranked {
		g.nodes = append(g.nodes, i.node)
	}
	others := first.peers
	if len(others) == 0 {
		others = slices.DeleteFunc(slices.Clone(t.nodes), func(n *node) bool { return !n.assumed() })
	}
	best := ranked[0]
	priority, _ := best.priority()
	if len(ranked) == 1 && best.last("state").arg(1) == "BACKUP" && priority <= defaultPriority && best.preempts() {
		g.nodes = slices.Concat(others, g.nodes)
	} else {
		g.nodes = append(g.nodes, others...)
	}
	for _, n := range g.nodes {
		g.result.Nodes = append(g.result.Nodes, n.name)
	}
	g.result.Fallback = cluster.FallbackToHigherPriority
	lead, known := first.lead()
	tie := known && lead == 0
	if !best.preempts() || tie {
		g.result.Fallback = cluster.NeverFallback
	}

	var remarks []string
	switch {
	case len(others) > 0:
		remarks = append(remarks, fmt.Sprintf("not all nodes' priorities are known, so it is a guess that %s comes first", g.nodes[0].name))
	case tie:
		remarks = append(remarks, "the best priorities are equal, so the group does not fall back")
	}
	for _, r := range g.routers {
		for _, i := range r.instances {
			own := slices.Clone(remarks)
			if _, known := i.priority(); !known {
				own = append(own, fmt.Sprintf("this is not a number from 1 to 255, so %d is assumed", defaultPriority))
			}
			if r.byPriority()[0].node != best.node {
				own = append(own, "the sync group follows the priorities of "+best.arg(1))
			}
			t.outcome(i.last("priority").detailOf(i.statement), g.object(), own...)
			t.outcome(i.last("state").detailOf(i.statement), g.object())
			for _, s := range i.all("nopreempt", "preempt") {
				t.outcome(s.detailOf(i.statement), g.object(), preemptRemarks(g, i, s)...)
			}
		}
	}
}

func preemptRemarks(g *group, i instance, s *statement) []string {
	switch {
	case (s.keyword() == "nopreempt") == (g.result.Fallback == cluster.NeverFallback):
		return nil
	case s.keyword() == "nopreempt" && i.master():
		return []string{"keepalived ignores it in the state MASTER, so the group falls back. For what was meant, write fallback: NFB"}
	}
	return []string{"a group has one fallback policy for all nodes, and that of its first node is " + string(g.result.Fallback)}
}
