package cluster

import (
	"fmt"
	"maps"
	"slices"
)

// Four settings decide whether data can be lost: the mode of replication, where writes must arrive, whether NFSv4 locks
// move, and who may mount an export. Where a stored definition is silent about one, it has the risky value. So the safe
// value is written into a definition when that is entered, and Defaults leaves these four alone.

// SafeDefaults writes the setting that loses nothing wherever a valid definition is silent. An object that is already
// silent in one of the stored definitions stays so. Therefore a text that an older program has written changes nothing.
//
// The notes tell people what was chosen for them. The problems are those for which no default exists.
func (d *Definition) SafeDefaults(onAIX bool, stored ...*Definition) (notes []string, problems []Problem) {
	stored = slices.DeleteFunc(slices.Clone(stored), func(s *Definition) bool { return s == nil })
	for i := range d.ApplicationControllers {
		d.ApplicationControllers[i].defaultRepMode(stored)
	}
	indexed := d.Indexed()
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		if indexed.defaultWritesReach(g, stored) {
			notes = append(notes, fmt.Sprintf("%s confirms a write once another site has it. To accept any standby: "+
				"clmgr modify resource_group %[1]s WRITES_REACH=%s", g.Name, WritesReachAny))
		}
		if r := indexed.Replicated(g); r != nil && !r.Synchronous && g.WritesReach == WritesReachOtherSite { // only now is the mode known
			problems = append(problems, notSynchronous(fmt.Sprintf("resource_groups[%d].writes_reach", i), g, r))
		}
	}
	notes = append(notes, d.defaultNFSStates(onAIX, stored)...)
	for i := range d.NFSExports {
		if e := &d.NFSExports[i]; e.namesNoClient() && !slices.ContainsFunc(stored, e.isOpenIn) {
			problems = append(problems, Problem{Path: fmt.Sprintf("nfs_exports[%d].clients", i), Text: "export " + e.Name + " names no client",
				Want: `name the hosts or networks that may mount it, or "` + AllClients + `" for every host`})
		}
	}
	return notes, problems
}

// defaultRepMode also keeps a stored application silent if the mode that it has is spelt out, because new parameters
// would restart it.
func (a *ApplicationController) defaultRepMode(stored []*Definition) {
	if !a.hasUnsafeSilence() {
		return
	}
	wasSilent := slices.ContainsFunc(stored, func(s *Definition) bool {
		return slices.ContainsFunc(s.ApplicationControllers, func(old ApplicationController) bool {
			return old.Promotable && old.dataKey() == a.dataKey() && old.Params[ParamRepMode] == ""
		})
	})
	switch mode := a.Params[ParamRepMode]; {
	case wasSilent && mode == RepAsync:
		delete(a.Params, ParamRepMode)
	case !wasSilent && mode == "":
		params := map[string]string{}
		maps.Copy(params, a.Params)
		params[ParamRepMode] = RepSync
		a.Params = params
	}
}

// defaultWritesReach reports whether the group's writes newly have to reach another site.
func (d *Definition) defaultWritesReach(g *ResourceGroup, stored []*Definition) (changed bool) {
	if g.WritesReach == WritesReachOtherSite || !d.canReachOtherSite(g) {
		return false
	}
	wasSilent, had := false, false
	for _, s := range stored {
		for i := range s.ResourceGroups {
			if old := &s.ResourceGroups[i]; s.canReachOtherSite(old) && (old.Name == g.Name || s.isRenamed(old, d, g)) {
				// A node that brings the risk is a new choice.
				wasSilent = wasSilent || old.WritesReach == "" && (len(s.crowdedSites(old)) > 0 || len(d.crowdedSites(g)) == 0)
				had = had || old.WritesReach == WritesReachOtherSite
			}
		}
	}
	switch {
	case wasSilent:
		g.WritesReach = ""
	case g.WritesReach == "":
		g.WritesReach = WritesReachOtherSite
		return !had
	}
	return false
}

// isRenamed reports whether a replicated group of d has another name in the next definition.
func (d *Definition) isRenamed(old *ResourceGroup, next *Definition, g *ResourceGroup) bool {
	return next.Group(old.Name) == nil && d.Group(g.Name) == nil && *d.Replicated(old) == *next.Replicated(g)
}

// canReachOtherSite reports whether the group replicates synchronously between sites, and has no node outside them.
func (d *Definition) canReachOtherSite(g *ResourceGroup) bool {
	if len(d.Sites) == 0 || len(g.Nodes) == 0 {
		return false
	}
	r := d.Replicated(g)
	return r != nil && r.Synchronous && len(d.NodesIn("", g.Nodes)) == 0 && len(d.NodesOutside(d.SiteOf(g.Nodes[0]), g.Nodes)) > 0
}

// crowdedSites lists the sites in which a primary of the group can find a standby.
func (d *Definition) crowdedSites(g *ResourceGroup) []string {
	return slices.DeleteFunc(d.SiteNames(), func(site string) bool { return len(d.NodesIn(site, g.Nodes)) < 2 })
}
