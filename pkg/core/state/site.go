package state

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Sites give nobody a group and free none. This file only keeps what placement and events need to know of them.

// arriveInSite notes where an exclusive group has come online, and tells of a change of site.
func arriveInSite(t *tx, d *cluster.ResourceGroup, node string) {
	def := t.s.Definition
	if len(def.Sites) == 0 || d.Concurrent() {
		return
	}
	g := t.group(d.Name)
	from, to := def.SiteOf(g.RanOn), def.SiteOf(node)
	switch g.RanOn = node; {
	case to == from || to == "":
	case from == "":
		t.event(cluster.EventSiteChange, node, d.Name, "group %s is online in site %s", d.Name, to)
	default:
		t.event(cluster.EventSiteChange, node, d.Name, "group %s has changed from site %s to site %s", d.Name, from, to)
	}
}

// fitRanOn makes the record follow a new definition, which may bring the first site or take the last.
func fitRanOn(g *Group, def *cluster.Definition, d *cluster.ResourceGroup) {
	switch holder, i := g.Holder(); {
	case len(def.Sites) == 0 || d.Concurrent() || g.RanOn != "" && def.Node(g.RanOn) == nil:
		g.RanOn = ""
	case g.RanOn == "" && i != nil && i.State != Acquiring:
		g.RanOn = holder
	}
}

// tellOfSite adds an event about the node's site if all its other nodes are dead, or were never seen.
func tellOfSite(t *tx, node, event, words string) {
	d := t.s.Definition
	site := d.SiteOf(node)
	if site == "" || slices.ContainsFunc(d.NodesIn(site, d.NodeNames()), func(other string) bool {
		n := t.s.Nodes[other]
		return other != node && n != nil && n.Incarnation > 0 && n.Dead == nil
	}) {
		return
	}
	if len(d.NodesIn(site, d.ServingNodes())) > 0 { // a witness has events of its own
		t.event(event, node, "", "site %s %s", site, words)
	}
}

// supersedeInOtherSites forgets the operator's older placements that would keep the group's same-site set from following.
func supersedeInOtherSites(t *tx, group, node string) {
	d := t.s.Definition
	for _, moved := range d.MovesWith(group) {
		for _, other := range d.SameSiteSet(moved) {
			forgetPlacement(t, other, func(at string) bool { return d.SiteOf(at) != d.SiteOf(node) })
		}
	}
}
