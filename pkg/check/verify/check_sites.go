package verify

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/siteloss"
	"github.com/holdfast-ha/holdfast/pkg/lvm"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

const checkMemberSites = "V1811"

// These checks judge the design, wherever the groups run today. The status answers for this moment.
var siteChecks = []Check{
	{ID: problem.CheckSiteMajority, Severity: api.SeverityWarning, Title: "a majority outlives each site", run: checkSiteMajority,
		Why: "without a majority the other site takes nothing over, and stops its own groups", Fix: "add a witness in a third place"},
	{ID: problem.CheckSiteProof, Severity: api.SeverityWarning, Title: "the deaths of a lost site can be proven", run: checkSiteProof,
		Why: "its groups start elsewhere only once it is certain that they have stopped", Fix: "give its nodes a watchdog, or a fence device outside the site"},
	{ID: problem.CheckSiteCopy, Severity: api.SeverityWarning, Title: "a current copy outlives each site", run: checkSiteCopies,
		Why: "the group would not start in the other site, or would lack confirmed writes", Fix: "let the writes reach another site"},
	{ID: checkMemberSites, Severity: api.SeverityWarning, Title: "each member is in a site", run: checkSiteless,
		Why: "it is not known with which site it would be lost", Fix: "set its SITE; for a third place, first run clmgr add site NAME"},
	{ID: "V1812", Severity: api.SeverityWarning, Title: "each site has a whole copy of every logical volume on AIX", run: checkSiteMirrors,
		Needs: []string{"mirror pools"}, Why: "the other site may be the one that is lost",
		Fix: "add a copy in the site's mirror pool with mklvcopy -p, or move one there with chlv -m and reorgvg; then run syncvg"},
	{ID: problem.CheckSiteAddress, Severity: api.SeverityWarning, Title: "a group has a usable address in each site", run: checkSiteAddresses,
		Why: "clients would not reach the group after a change of site", Fix: "give the group a service IP for each site (SITE=)"},
}

func (in *Input) eachSite(h *hits, answer func(d *cluster.Definition, site string) api.SiteAnswer) {
	if in.alone() {
		return
	}
	for _, site := range in.Definition.SiteNames() {
		if a := answer(in.Definition, site); a.Is != api.Yes && a.Severity != "" {
			h.add("", "site "+site, "if it is lost, %s", a.Sentence).as(a.Severity).fixed(strings.ToLower(a.Advice[:1]) + a.Advice[1:] + ": " + a.Command)
		}
	}
}

func checkSiteMajority(in *Input, h *hits) {
	in.eachSite(h, func(d *cluster.Definition, site string) api.SiteAnswer {
		voters := siteloss.PlannedVoters(d)
		if in.Active && in.Status != nil && in.Status.Site(site) != nil { // which site has the odd vote may depend on who leads
			if now := in.Status.Site(site).Loss.Answer(api.MajorityLeft); now != nil && now.Is == api.No && now.Severity != "" {
				a := *now
				a.Severity = api.SeverityWarning // waivers are applied later
				return a
			}
		}
		return siteloss.Majority(d, site, voters)
	})
}

func checkSiteProof(in *Input, h *hits) {
	in.eachSite(h, func(d *cluster.Definition, site string) api.SiteAnswer {
		var holders []siteloss.Holder
		in.each(nil, func(n *cluster.Node, f *Facts) {
			leaves := slices.ContainsFunc(d.ResourceGroups, func(g cluster.ResourceGroup) bool {
				return g.Has(n.Name) && !g.Concurrent() && len(d.NodesIn(site, g.Nodes)) < len(g.Nodes)
			})
			if d.SiteOf(n.Name) != site || !f.Deadman.Connected || !leaves {
				return
			}
			holder := siteloss.Holder{Node: n.Name, ByDisks: f.System.OS != "linux" && waitingGroups(d, n.Name) == ""}
			if (lease.Armed{Class: lease.Class(f.Deadman.Class), Mode: lease.Mode(d.Settings.DeadmanMode), Waived: d.Settings.WaiveTimeProof}).TimeProves() {
				holder.ByTime = in.Params.Expiry()
			}
			holders = append(holders, holder)
		})
		a, _ := siteloss.Proof(d, site, holders, func(string) bool { return false })
		return a
	})
}

func checkSiteCopies(in *Input, h *hits) {
	mirrored := map[string]bool{} // V1812 has looked at these volume groups
	in.each(nil, func(_ *cluster.Node, f *Facts) {
		for name := range f.Spreads {
			mirrored[name] = in.Active
		}
	})
	in.eachSite(h, func(d *cluster.Definition, site string) api.SiteAnswer {
		return siteloss.Data(d, site, slices.DeleteFunc(siteloss.WorstCopies(d, site), func(c siteloss.Copies) bool {
			return d.OnVolumeGroupsOnly(c.Group) && !slices.ContainsFunc(c.Group.VolumeGroups, func(name string) bool { return !mirrored[name] })
		}))
	})
}

func checkSiteless(in *Input, h *hits) {
	d := in.Definition
	if d == nil || len(d.Sites) == 0 {
		return
	}
	for _, node := range d.NodesIn("", d.NodeNames()) {
		if label := d.Node(node).Site; label != "" {
			h.add("", "node "+node, "its site %s is not defined%s", label, cluster.DidYouMean(label, d.SiteNames()))
		} else {
			h.add("", "node "+node, "it is in no site")
		}
	}
	for _, r := range d.Repositories {
		if r.Site == "" && !r.Lost {
			h.add("", "repository "+r.Name, "it is in no site")
		}
	}
}

// checkSiteMirrors judges what the holders of volume groups have read.
func checkSiteMirrors(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		for _, name := range slices.Sorted(maps.Keys(f.Spreads)) {
			g := in.groupWith(name, func(g *cluster.ResourceGroup) []string { return g.VolumeGroups })
			if g == nil {
				continue
			}
			for _, site := range in.Definition.Sites {
				if inside := in.Definition.NodesIn(site.Name, g.Nodes); len(inside) > 0 && len(inside) < len(g.Nodes) {
					judgeSpread(h, n.Name, "volume_group "+name, f.Spreads[name], site, g.ForcedVaryon)
				}
			}
			if stale := f.Spreads[name].Stale; len(stale) > 0 {
				h.add(n.Name, "volume_group "+name, "a copy of %s is stale", strings.Join(stale, ", ")).fixed("bring back the missing disks, and run syncvg")
			}
		}
	})
}

func judgeSpread(h *hits, node, object string, s lvm.Spread, site cluster.Site, forced bool) {
	disks := s.DisksIn(site.MirrorPools)
	if len(disks) == 0 {
		h.add(node, object, "none of its disks is known to stand in site %s", site.Name).
			fixed("put its disks there into a mirror pool: clmgr add mirror_pool NAME VOLUME_GROUP=NAME PHYSICAL_VOLUMES=DISK SITE=" + site.Name +
				". For a pool that exists: clmgr modify site " + site.Name + " MIRROR_POOLS+=NAME")
		return
	}
	if lacking := s.NotWholeOn(disks); len(lacking) > 0 {
		h.add(node, object, "site %s has no whole copy of %s", site.Name, strings.Join(lacking, ", "))
	}
	if 2*len(disks) >= len(s.Pools) && !forced {
		h.add(node, object, "site %s has %d of its %d disks, and it is not varied on without them", site.Name, len(disks), len(s.Pools)).
			fixed("FORCED_VARYON=true on its group starts it on half a mirror, which may be the older half; see docs/tasks/sites.md")
	}
}

func checkSiteAddresses(in *Input, h *hits) {
	d := in.Definition
	if d == nil || len(d.Sites) == 0 {
		return
	}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		told := map[string]bool{}
		for _, node := range g.Nodes {
			site := cmp.Or(d.SiteOf(node), "of "+node)
			if _, why := siteloss.Reachable(d, g, node); why != "" && !told[site] {
				told[site] = true
				h.add("", "resource_group "+g.Name, "in site %s %s", site, why)
			}
		}
		if r := d.Replicated(g); r != nil && d.ApplicationController(r.Name) != nil {
			master := d.ApplicationController(r.Name).Params["master_ip"]
			if slices.ContainsFunc(g.ServiceIPs, func(label string) bool {
				s := d.ServiceIP(label)
				return s != nil && s.Site != "" && (master == s.Address || master == label)
			}) {
				h.add("", "resource_group "+g.Name, "master_ip is an address of one site, so no standby would find a primary in another").
					as(api.SeverityError).fixed("leave master_ip out")
			}
		}
	}
}

// siteMistakes runs those checks that need nothing but the definition.
func siteMistakes(d *cluster.Definition) (warnings []string) {
	if len(d.Sites) == 0 {
		return nil
	}
	ids := []string{problem.CheckSiteMajority, problem.CheckSiteCopy, checkMemberSites, problem.CheckSiteAddress}
	for _, f := range Run(&Input{Definition: d, Only: func(id string) bool { return slices.Contains(ids, id) }}).Findings {
		if f.Waived == "" && f.Severity != api.SeverityInfo {
			warnings = append(warnings, f.Object+": "+f.Saw+" ("+f.Check+"); "+f.Fix)
		}
	}
	return warnings
}
