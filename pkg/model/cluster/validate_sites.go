package cluster

import (
	"fmt"
	"slices"
)

// siteRules checks the sites, and what groups ask of them.
type siteRules struct{ *validator }

const defineSites = "define the sites first (clmgr add site NAME NODES=...), or leave this out"

func (v siteRules) sites() {
	pools := map[string]string{}
	for i, s := range v.d.Sites {
		p := fmt.Sprintf("sites[%d].", i)
		if v.d.Node(s.Name) != nil {
			v.add(p+"name", "a name that no node has", "%s is also the name of a node", s.Name)
		}
		v.distinct(p+"mirror_pools", s.MirrorPools)
		for _, pool := range s.MirrorPools {
			if other, taken := pools[pool]; taken && other != s.Name {
				v.add(p+"mirror_pools", "one site for each mirror pool", "mirror pool %s is already in site %s", pool, other)
			}
			pools[pool] = s.Name
		}
	}
	v.failureAction("settings.site_failure", v.d.Settings.SiteFailure)
	for i := range v.d.ResourceGroups {
		g, p := &v.d.ResourceGroups[i], fmt.Sprintf("resource_groups[%d].", i)
		v.failureAction(p+"site_failure", g.SiteFailure)
		v.policy(p+"site_policy", g)
		v.writes(p+"writes_reach", g)
	}
	v.sameSiteSets()
}

func (v siteRules) failureAction(path, action string) {
	if action != "" {
		v.oneOf(path, action, SiteFailureFallover, SiteFailureNotify)
	}
}

func (v siteRules) policy(path string, g *ResourceGroup) {
	switch {
	case g.SitePolicy == IgnoreSites || !v.oneOf(path, string(g.SitePolicy), "ignore", string(PreferPrimarySite), string(OnEitherSite), string(OnBothSites)):
	case len(v.d.Sites) == 0:
		v.add(path, defineSites, "group %s has the site policy %s, but the cluster has no sites", g.Name, g.SitePolicy)
	case g.SitePolicy == OnBothSites && !g.Concurrent():
		v.add(path, "primary or either, or the startup policy OAAN", "group %s runs on one node at a time, so it cannot run in both sites", g.Name)
	case g.SitePolicy != OnBothSites && g.Concurrent():
		v.add(path, "both, and list only the nodes on which it shall run", "group %s runs on all its nodes (OAAN), so it cannot keep to one site", g.Name)
	}
}

func (v siteRules) writes(path string, g *ResourceGroup) {
	if g.WritesReach == "" || !v.oneOf(path, g.WritesReach, WritesReachAny, WritesReachOtherSite) || g.WritesReach == WritesReachAny {
		return
	}
	switch r, siteless := v.d.Replicated(g), v.d.NodesIn("", g.Nodes); {
	case len(v.d.Sites) == 0:
		v.add(path, "define the sites first (clmgr add site NAME NODES=...), "+orAnyStandby(g),
			"the writes of group %s shall reach another site, but the cluster has no sites", g.Name)
	case r == nil:
		v.add(path, "leave it out, or give the group a mirrored disk or a promotable application", "group %s has no data that Holdfast replicates", g.Name)
	case !r.Synchronous && v.d.ApplicationController(r.Name).Params[ParamRepMode] != "": // SafeDefaults judges a silent one
		v.problems = append(v.problems, notSynchronous(path, g, r))
	case len(siteless) > 0 && v.d.Node(siteless[0]) != nil && v.d.Node(siteless[0]).Site != "":
		label := v.d.Node(siteless[0]).Site
		v.add(path, "a site that is defined", "node %s of group %s names the site %s, which is not defined%s", siteless[0], g.Name, Shortened(label),
			DidYouMean(label, v.d.SiteNames()))
	case len(siteless) > 0:
		v.add(path, "name its site (clmgr modify node "+siteless[0]+" SITE=NAME)", "node %s of group %s is in no site", siteless[0], g.Name)
	case len(g.Nodes) > 0 && len(v.d.AwaitedStandbys(g, g.Nodes[0])) == 0:
		v.add(path, "nodes in two sites, "+orAnyStandby(g), "all nodes of group %s are in site %s", g.Name, v.d.SiteOf(g.Nodes[0]))
	}
}

func notSynchronous(path string, g *ResourceGroup, r *Replicated) Problem {
	return Problem{Path: path, Text: r.Name + " confirms a write before a standby has it",
		Want: "the parameter " + ParamRepMode + ":" + RepSync + ", " + orAnyStandby(g)}
}

func orAnyStandby(g *ResourceGroup) string {
	return "or first run clmgr modify resource_group " + g.Name + " WRITES_REACH=" + WritesReachAny
}

// sameSiteSets checks that each set has a site for all its groups, and that no two sets pull at one group.
func (v siteRules) sameSiteSets() {
	in := map[string]int{}
	for i, x := range v.d.Dependencies {
		p := fmt.Sprintf("dependencies[%d].same_site", i)
		if len(x.SameSite) == 0 {
			continue
		}
		for _, name := range x.SameSite {
			for _, g := range v.d.MovesWith(name) {
				if first, twice := in[g]; twice && first != i {
					v.add(p, "one larger set", "group %s already stays with the same-site set of dependencies[%d]", name, first)
					break
				}
				in[g] = i
			}
		}
		common := slices.ContainsFunc(v.d.Sites, func(s Site) bool {
			return !slices.ContainsFunc(x.SameSite, func(name string) bool { g := v.group(name); return g != nil && len(v.d.NodesIn(s.Name, g.Nodes)) == 0 })
		})
		if len(v.d.Sites) == 0 {
			v.add(p, defineSites, "the groups shall stay in one site, but the cluster has no sites")
		} else if !common {
			v.add(p, "lists with nodes in a common site", "no site has a node of each of these groups")
		}
	}
}
