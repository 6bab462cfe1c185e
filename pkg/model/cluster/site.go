package cluster

import (
	"cmp"
	"slices"
	"strings"
)

// A Site is a room that can be lost as a whole. Nodes, repository volumes, fence devices and service IPs name their
// site themselves. A node's site is only a note unless a Site has that name.
type Site struct {
	Name string `json:"name"`
	// MirrorPools names the mirror pools of AIX whose disks stand here, in whichever volume group.
	MirrorPools []string `json:"mirror_pools,omitempty"`
}

// SitePolicy says when a group returns to another site. The words are PowerHA's.
type SitePolicy string

// The site policies. With each, a group fails over inside its site first.
const (
	IgnoreSites       SitePolicy = ""        // the fallback policy alone decides
	PreferPrimarySite SitePolicy = "primary" // it returns to the site of its home node
	OnEitherSite      SitePolicy = "either"  // it falls back only inside a site
	OnBothSites       SitePolicy = "both"    // a concurrent group
)

// What a group does when no node of its site can run it.
const (
	SiteFailureFallover = "fallover"
	SiteFailureNotify   = "notify" // it waits for an operator
)

// Which standby must have a write before it is confirmed.
const (
	WritesReachAny       = "any"
	WritesReachOtherSite = "other_site"
)

// Events of sites.
const (
	EventSiteUp     = "site_up"
	EventSiteDown   = "site_down"
	EventSiteChange = "site_change"

	EventSiteUpComplete   = "site_up_complete"
	EventSiteDownComplete = "site_down_complete"
)

// Site finds a site by name.
func (d *Definition) Site(name string) *Site {
	return find(d.Sites, name, func(s *Site) string { return s.Name })
}

// SiteNames lists the names of the sites, in the order of the definition.
func (d *Definition) SiteNames() (out []string) {
	for i := range d.Sites {
		out = append(out, d.Sites[i].Name)
	}
	return out
}

// SiteOf returns the node's site, or "" if it is in none that is defined.
func (d *Definition) SiteOf(node string) string {
	if len(d.Sites) == 0 {
		return ""
	}
	if n := d.Node(node); n != nil && d.Site(n.Site) != nil {
		return n.Site
	}
	return ""
}

// NodesIn returns those of the nodes that are in the site.
func (d *Definition) NodesIn(site string, nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return d.SiteOf(n) != site })
}

// NodesOutside returns those of the nodes that are known to be in another site.
func (d *Definition) NodesOutside(site string, nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return d.SiteOf(n) == site || d.SiteOf(n) == "" })
}

// GroupOn returns the group as it runs on the node: without the service IPs of other sites. It is nil if the group is
// not defined. Do not change the result.
func (d *Definition) GroupOn(name, node string) *ResourceGroup {
	g := d.Group(name)
	if g == nil || len(d.Sites) == 0 {
		return g
	}
	here := *g
	here.ServiceIPs = d.ServiceIPsOn(g, node)
	return &here
}

// ServiceIPsOn lists the service IPs that the group has while it runs on the node. Do not change the list.
func (d *Definition) ServiceIPsOn(g *ResourceGroup, node string) []string {
	if len(d.Sites) == 0 {
		return g.ServiceIPs
	}
	return slices.DeleteFunc(slices.Clone(g.ServiceIPs), func(label string) bool {
		s := d.ServiceIP(label)
		return s != nil && !d.MayHave(node, s)
	})
}

// MayHave reports whether the node's site allows it the service IP.
func (d *Definition) MayHave(node string, s *ServiceIP) bool {
	return s.Site == "" || s.Site == d.SiteOf(node)
}

// SameSiteSet returns the groups that stay in one site with this one, which is among them. It is nil if there are none.
func (d *Definition) SameSiteSet(group string) []string {
	for i := range d.Dependencies {
		if set := d.Dependencies[i].SameSite; slices.Contains(set, group) {
			return set
		}
	}
	return nil
}

// WaitsAtSiteFailure reports whether only an operator takes the group to another site after a failure. Groups that
// move together wait together.
func (d *Definition) WaitsAtSiteFailure(group string) bool {
	return len(d.Sites) > 0 && slices.ContainsFunc(slices.Concat(d.MovesWith(group), d.SameSiteSet(group)), func(name string) bool {
		g := d.Group(name)
		return g != nil && cmp.Or(g.SiteFailure, d.Settings.SiteFailure) == SiteFailureNotify
	})
}

// FallsBack reports whether the group's policies take it from one of its nodes to another, once that can have it.
func (d *Definition) FallsBack(g *ResourceGroup, from, to string) bool {
	byList := g.Fallback == FallbackToHigherPriority && g.Rank(to) < g.Rank(from)
	if d.SiteOf(from) == d.SiteOf(to) {
		return byList
	}
	siteRank := func(node string) int {
		return slices.IndexFunc(g.Nodes, func(n string) bool { return d.SiteOf(n) == d.SiteOf(node) })
	}
	if g.SitePolicy == IgnoreSites { // a list that mixes the sites must not undo a failover inside one
		return byList && siteRank(to) < siteRank(from)
	}
	return g.SitePolicy == PreferPrimarySite && siteRank(to) == 0
}

// RepositorySite returns the site of the repository volume in use, or of the one that will be. It is "" if that is not
// known.
func (d *Definition) RepositorySite() string {
	if r := d.Repository(); r != nil {
		return r.Site
	}
	if at := slices.IndexFunc(d.Repositories, func(r Repository) bool { return !r.Lost }); at >= 0 {
		return d.Repositories[at].Site
	}
	return ""
}

// AwaitedStandbys lists the nodes of which the group's primary on this node should wait for one. It is nil if any will
// do.
func (d *Definition) AwaitedStandbys(g *ResourceGroup, primary string) []string {
	if g.WritesReach != WritesReachOtherSite {
		return nil
	}
	return d.NodesOutside(d.SiteOf(primary), g.Nodes)
}

// UsesSites reports whether the definition has anything that daemons without sites do not know.
func (d *Definition) UsesSites() bool {
	return len(d.Sites) > 0 || d.Settings.SiteFailure != "" ||
		slices.ContainsFunc(d.ResourceGroups, func(g ResourceGroup) bool { return string(g.SitePolicy)+g.SiteFailure+g.WritesReach != "" }) ||
		slices.ContainsFunc(d.Dependencies, func(x Dependency) bool { return x.SameSite != nil }) ||
		slices.ContainsFunc(d.ServiceIPs, func(s ServiceIP) bool { return s.Site != "" }) ||
		slices.ContainsFunc(d.FenceDevices, func(f FenceDevice) bool { return f.Site != "" }) ||
		slices.ContainsFunc(d.Repositories, func(r Repository) bool { return r.Site != "" }) ||
		slices.ContainsFunc(d.Events, func(e EventCommands) bool {
			return e.Name == EventSiteUp || e.Name == EventSiteDown || e.Name == EventSiteChange
		})
}

// serverAgents begin the names of the agents that ask a part of the server itself. An HMC stands elsewhere, but only
// repeats what the server's service processor says.
var serverAgents = []string{"fence_amt", "fence_drac", "fence_hmc", "fence_idrac", "fence_ilo", "fence_imm", "fence_ipmi", "fence_lpar", "fence_redfish"}

// NeedsServer reports whether the device can answer only while the node's server has power, judging by its agent's name.
func (f *FenceDevice) NeedsServer() bool {
	agent := f.Agent[strings.LastIndex(f.Agent, "/")+1:]
	return !f.Switches() || slices.ContainsFunc(serverAgents, func(prefix string) bool { return strings.HasPrefix(agent, prefix) })
}
