package siteloss

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// takeover says whether each group would find a node on which its clients reach it.
func takeover(v *state.State, site string, fates []scheduler.Fate, seconds float64, now time.Time) api.SiteAnswer {
	d := v.Definition
	a := api.SiteAnswer{Question: api.GroupsRestart, Is: api.Yes, Sentence: "no group moves"}
	names := func(keep func(scheduler.Fate) bool) (groups []string, first scheduler.Fate) {
		for _, f := range slices.Backward(fates) {
			if keep(f) {
				groups, first = slices.Insert(groups, 0, f.Group), f
			}
		}
		return groups, first
	}
	nowhere := func(f scheduler.Fate) bool { return f.To == "" && !awaitsCommand(d, f.Group, fates) }
	lost, first := names(func(f scheduler.Fate) bool { return nowhere(f) && !f.ByDesign })
	if len(lost) == 0 {
		lost, first = names(nowhere)
	}
	if len(lost) > 0 {
		a.Is, a.Sentence = api.No, some(lost)+" would run nowhere: "+strings.TrimSuffix(first.Why, ".")
		a.Advice, a.Command = cmp.Or(first.Advice, "To see what each node lacks"), cmp.Or(first.Command, "clmgr explain "+first.Group)
		switch {
		case first.ByDesign:
			a.Severity = api.SeverityInfo
		case !first.LacksCopy && !slices.ContainsFunc(d.NodesOutside(site, d.Group(first.Group).Nodes), func(n string) bool { return !v.Node(n).Up() }):
			a.Severity = api.SeverityWarning
		}
		return a
	}
	if unreachable, found := withoutAddress(d, fates, now); found {
		return unreachable
	}
	if waiting, first := names(func(f scheduler.Fate) bool { return f.To == "" && f.Awaits != "" }); len(waiting) > 0 {
		a.Is, a.Sentence = api.OnCommand, some(waiting)+" would wait for your command"
		a.Advice, a.Command = "After the loss", "clmgr online resource_group "+strings.Join(waiting, ",")+" SITE="+first.Awaits
		return a
	}
	if len(fates) == 1 {
		a.Sentence = fates[0].Group + " starts on " + fates[0].To
	} else if len(fates) > 1 {
		a.Sentence = fmt.Sprintf("%d groups start elsewhere", len(fates))
	}
	if len(fates) > 0 && seconds > 0 {
		a.Sentence += fmt.Sprintf(" after %.0f s", seconds)
	}
	return a
}

// awaitsCommand reports whether the group would wait for an operator, or for a group that does.
func awaitsCommand(d *cluster.Definition, group string, fates []scheduler.Fate) bool {
	at := slices.IndexFunc(fates, func(f scheduler.Fate) bool { return f.Group == group && f.To == "" })
	return at >= 0 && (fates[at].Awaits != "" || fates[at].Placeable && slices.ContainsFunc(d.Dependencies, func(x cluster.Dependency) bool {
		return x.Child == group && awaitsCommand(d, x.Parent, fates) || x.Start == group && awaitsCommand(d, x.After, fates)
	}))
}

// withoutAddress answers for the first group that its clients might not reach in its new site.
func withoutAddress(d *cluster.Definition, fates []scheduler.Fate, now time.Time) (a api.SiteAnswer, found bool) {
	for _, f := range fates {
		g, to := d.Group(f.Group), f.To
		if nodes := d.NodesIn(f.Awaits, g.Nodes); to == "" && f.Awaits != "" && len(nodes) > 0 {
			to = nodes[0]
		}
		if is, why := Reachable(d, g, to); to != "" && is != api.Yes && !waived(d, problem.CheckSiteAddress, "resource_group "+g.Name, now) {
			return api.SiteAnswer{Question: api.GroupsRestart, Is: is, Severity: api.SeverityWarning,
				Sentence: g.Name + " would start on " + to + ", where " + why,
				Advice:   "Give it an address for each site, and add that to its SERVICE_LABEL",
				Command:  "clmgr add service_ip NAME ADDRESS=ADDRESS NETWORK=NETWORK SITE=" + d.SiteOf(to)}, true
		}
	}
	return a, false
}
