package siteloss

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// Copies says where a group's data is.
type Copies struct {
	Group   *cluster.ResourceGroup
	Primary string   // "" if any of its nodes may be
	Current []string // the nodes with a current copy, if Holdfast replicates it
}

// WorstCopies describes each group that could run in the site, with as few current copies outside as its definition allows.
func WorstCopies(d *cluster.Definition, site string) (out []Copies) {
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		c, inside, r := Copies{Group: g, Current: g.Nodes}, d.NodesIn(site, g.Nodes), d.Replicated(g)
		if r != nil && r.Synchronous && len(inside) > 1 && g.WritesReach != cluster.WritesReachOtherSite { // the primary waits for one standby
			c.Current = inside[:2]
		}
		out = append(out, c)
	}
	return out
}

// Data says whether every confirmed write would be left outside the site.
func Data(d *cluster.Definition, site string, groups []Copies) api.SiteAnswer {
	a := api.SiteAnswer{Is: api.Yes, Sentence: "no group keeps data there"}
	var safe, shared []string
	for _, c := range groups {
		g := c.Group
		inside, r := d.NodesIn(site, g.Nodes), d.Replicated(g)
		switch {
		case r == nil && len(g.VolumeGroups)+len(g.FileSystems)+len(g.RawDisks) > 0 && len(inside) < len(g.Nodes):
			shared = append(shared, g.Name)
		case r == nil, len(inside) == 0, len(inside) == len(g.Nodes): // the last would run nowhere, which is another question
		default:
			own := replicated(d, site, c, r)
			if own.Is == api.Yes {
				safe = append(safe, g.Name)
			} else if a.Is == api.Yes || own.Severity == api.SeverityWarning && a.Severity != own.Severity {
				a = own
			}
		}
	}
	mayHaveDisks := len(d.NodesIn(site, d.ServingNodes()))+len(d.Site(site).MirrorPools) > 0
	switch {
	case a.Is != api.Yes:
	case len(shared) > 0 && mayHaveDisks:
		a = api.SiteAnswer{Is: api.Uncertain, Severity: api.SeverityInfo,
			Sentence: some(shared) + phrase.Plural(len(shared), " uses", " use") + " shared storage, of which the status cannot see where it stands",
			Advice:   "Keep a whole mirror in each site. On AIX, name the sites' MIRROR_POOLS, and check them", Command: "clmgr verify cluster"}
	case len(safe) > 0:
		a.Sentence = "a current copy of " + some(safe) + " would be left"
	}
	a.Question = api.CopyLeft
	return a
}

// replicated answers for a group that has nodes in the site and outside it.
func replicated(d *cluster.Definition, site string, c Copies, r *cluster.Replicated) api.SiteAnswer {
	g, inside := c.Group, d.NodesIn(site, c.Current)
	if len(inside) < len(c.Current) && r.Synchronous || len(inside) == 0 {
		return api.SiteAnswer{Is: api.Yes}
	}
	if len(inside) < len(c.Current) {
		if c.Primary != "" && !slices.Contains(inside, c.Primary) {
			return api.SiteAnswer{Is: api.Yes}
		}
		return api.SiteAnswer{Is: api.No, Severity: api.SeverityInfo, Sentence: g.Name + " replicates asynchronously, so its last confirmed writes could be lost",
			Advice: "To lose none, run this, which restarts the database", Command: problem.Asynchronous.About(r.Name).Command()}
	}
	a := api.SiteAnswer{Is: api.No, Sentence: "all current copies of " + g.Name + phrase.If(c.Primary == "", " may be") + phrase.If(c.Primary != "", " are") + " there (" + phrase.And(inside) + ")",
		Advice: "Writes go on without the other site until a standby there has caught up. To see what it lacks", Command: "clmgr explain " + g.Name}
	if len(c.Current) > 1 { // a single copy has a warning of its own
		a.Severity = api.SeverityWarning
	}
	if r.Synchronous && g.WritesReach != cluster.WritesReachOtherSite && len(d.NodesIn(site, g.Nodes)) > 1 {
		a.Advice, a.Command = "Let the primary wait for a standby in another site", "clmgr modify resource_group "+g.Name+" WRITES_REACH="+cluster.WritesReachOtherSite
	}
	return a
}
