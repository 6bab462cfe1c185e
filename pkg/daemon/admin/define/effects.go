package define

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/reconfig"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// The effects of a definition change on running groups are computed by the same function that the nodes use (package
// reconfig).

// effectsOf describes a definition's effects on running groups, and which of them interrupt a service.
func effectsOf(view *state.State, d *cluster.Definition) (effects []string, stops []api.Stop) {
	d = d.Clone()
	d.Defaults()
	d = d.Indexed()
	old, after := view.Definition, withDefinition(view, d, time.Time{})
	tells := func(format string, args ...any) { effects = append(effects, fmt.Sprintf(format, args...)) }
	for _, name := range view.GroupNames() {
		g := view.Group(name)
		for _, node := range slices.Sorted(maps.Keys(g.Instances)) {
			if !g.Instances[node].Held {
				continue
			}
			if fresh := d.Group(name); fresh == nil {
				tells("group %s is on node %s; this is refused until the group is offline", name, node)
			} else if !fresh.Has(node) {
				tells("group %s is on node %s, which this change removes from the list of the group; this is refused until the group has moved", name, node)
			} else {
				stops = append(stops, groupEffects(old, planOf(view, after, d, name, node), name, node, waitsFor(g, node), tells)...)
			}
		}
	}
	for i := range old.Nodes {
		if n := old.Nodes[i].Name; d.Node(n) == nil {
			tells("node %s leaves the cluster and loses its vote and its copy of the log", n)
		}
	}
	for i := range d.Nodes {
		if n := d.Nodes[i].Name; old.Node(n) == nil {
			tells("node %s can join with a token (clmgr add token %s)", n, n)
		}
	}
	for _, x := range d.Dependencies {
		if len(sitesOf(view, d, x.SameSite)) > 1 && (len(sitesOf(view, old, x.SameSite)) < 2 || old.SameSiteSet(x.SameSite[0]) == nil) {
			tells("the groups %s then run in different sites; one stops and follows the others as soon as it can", strings.Join(x.SameSite, ", "))
		}
	}
	was, err1 := member.TimingsOf(old)
	is, err2 := member.TimingsOf(d)
	if err1 == nil && err2 == nil && was != is {
		tells("each node changes to the new timings, by which its lease lasts %v; groups keep running", is.Soft)
	}
	return effects, stops
}

// sitesOf lists the sites in which the groups are held.
func sitesOf(view *state.State, d *cluster.Definition, groups []string) (sites []string) {
	for _, name := range groups {
		if g := view.Group(name); g != nil {
			if node, _ := g.Holder(); node != "" && !slices.Contains(sites, d.SiteOf(node)) {
				sites = append(sites, d.SiteOf(node))
			}
		}
	}
	return sites
}

// planOf returns the node's plan for the definition, including work left over from earlier changes. after is the state
// with that definition, or nil if the log would refuse it.
func planOf(view, after *state.State, d *cluster.Definition, group, node string) reconfig.Plan {
	plan := reconfig.Between(view.Definition, d, group, node)
	if after != nil && len(plan.Stop)+len(plan.Start) > 0 {
		return reconfig.Pending(after, group, node)
	}
	return plan
}

// waitsFor returns the end of a sentence that says how long a group's change is deferred, or "" if it is changed at
// once.
func waitsFor(g *state.Group, node string) string {
	switch {
	case g.Suspended:
		return ", but not before the group is resumed (clmgr resume resource_group " + g.Name + ")"
	case g.Instances[node].State == state.Unmanaged:
		return ", but not before the group is managed again"
	}
	return ""
}

// groupEffects puts the plan for a running group into words. It returns what stops, and tells the rest.
func groupEffects(old *cluster.Definition, plan reconfig.Plan, name, node, when string, tells func(string, ...any)) (stops []api.Stop) {
	before, err1 := resources.Of(old, old.Group(name), node)
	w, err2 := resources.Resolve(plan, name, node)
	if err1 != nil || err2 != nil {
		return nil
	}
	for _, p := range plan.Stop {
		r, fate := w.Resource[p], "released on node "+node
		if p.For != nil {
			fate = "stopped and started again on node " + node + " for the change of " + p.Cause().Name
		}
		stops = append(stops, api.Stop{Group: name, Node: node, Resource: r.Name,
			Sentence: fmt.Sprintf("%s %s of group %s is %s%s", r.Kind, r.Name, name, fate, when)})
	}
	for _, p := range plan.Parts {
		r := w.Resource[p]
		k := slices.IndexFunc(before, func(x executor.Resource) bool { return resources.Key(x) == p.Key })
		switch {
		case p.Fate == reconfig.Added:
			tells("%s %s of group %s is acquired on node %s%s", r.Kind, r.Name, name, node, when)
		case p.Fate == reconfig.Kept && p.For == nil && k >= 0 && resourceText(r) != resourceText(before[k]):
			tells("%s %s of group %s keeps running unchanged on node %s; the change takes effect at its next start", r.Kind, r.Name, name, node)
		}
	}
	return stops
}

// resourceText renders every part of a resource that a change can affect.
func resourceText(r executor.Resource) string {
	var b strings.Builder
	switch {
	case r.IP != nil:
		a := *r.IP
		a.Services, a.Persistent = nil, "" // these describe other addresses
		a.Routed, a.Router = false, nil    // and these take effect at once
		fmt.Fprintf(&b, "%+v", a)
	case r.VolumeGroup != nil:
		fmt.Fprintf(&b, "%+v", *r.VolumeGroup)
	case r.Export != nil:
		fmt.Fprintf(&b, "%+v", *r.Export)
	case r.Disk != nil:
		fmt.Fprintf(&b, "%+v", *r.Disk)
	case r.FileSystem != nil:
		fmt.Fprintf(&b, "%+v", *r.FileSystem)
	case r.App != nil:
		a := *r.App
		a.Monitors = nil // monitors change at once
		fmt.Fprintf(&b, "%+v", a)
	}
	return b.String()
}
