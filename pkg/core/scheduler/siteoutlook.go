package scheduler

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler/replicas"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// AwaitsSite returns the site in which a defined group would start at an operator's command, if it waits for that.
func (o *Outlook) AwaitsSite(name string) string {
	if !o.v.Definition.WaitsAtSiteFailure(name) {
		return ""
	}
	m := o.plan()
	return m.sites.awaited(&m.groups[m.grpIdx[name]])
}

// NodeInSite returns the node to which an operator's request for a site takes a defined group. If none can have it, that
// is the one whose refusal says most. It is "" if the group has no node there.
func NodeInSite(v *state.State, name, site string, now time.Time) string {
	m := newModel(v, now)
	m.decide() // so that what was requested before has its room
	g := &m.groups[m.grpIdx[name]]
	nodes := slices.DeleteFunc(slices.Clone(g.list), func(k int) bool { return v.Definition.SiteOf(m.nodes[k].name) != site })
	if len(nodes) == 0 {
		return ""
	}
	members := []int{g.index}
	rank := func(k int) int {
		why, _ := m.refusePlace(g, k)
		switch {
		case k == g.holder && g.status != unknown, k == g.target:
			return 0
		case why == "" && !m.anyMark(members, k):
			return 1
		case why == "":
			return 2
		case m.nodes[k].bar == barNone:
			return 3
		}
		return 4
	}
	return m.nodes[slices.MinFunc(advisedLast(m, members, nodes), func(a, b int) int { return rank(a) - rank(b) })].name
}

// A Fate is what the loss of a site would do to a group that runs.
type Fate struct {
	Group, From string
	To          string // empty if it would run nowhere
	Why         string
	// Awaits is the site in which an operator's command would start it.
	Awaits string
	// Placeable means that a node could have it, so it lacks only another group.
	Placeable bool
	// ByDesign means that the definition gives it no place outside the site.
	ByDesign bool
	// LacksCopy means that a copy keeps it from a node.
	LacksCopy bool
	// Advice and Command say how to give it a node. They are empty if no single command does.
	Advice, Command string
}

// LossOfSite plans as if all nodes of the site were proven dead, and returns the fate of the exclusive groups that would
// not stay where they run.
func LossOfSite(v *state.State, site string, now time.Time, unfit Unfit) (fates []Fate) {
	d := v.Definition
	var lost []*state.Node
	for _, name := range d.NodesIn(site, d.ServingNodes()) {
		if n := v.Node(name); n != nil && n.Incarnation > 0 && n.Dead == nil {
			lost = append(lost, n)
		}
	}
	if len(lost) == 0 {
		return nil
	}
	f := gapFinder{before: newModel(v, now), unfit: unfit}
	end := afterDeaths(v, now, lost, func(m *model) {
		for i := range m.groups {
			f.excludeUnfit(m, &m.groups[i])
		}
	})
	for i := range end.last.groups {
		was, g := &f.before.groups[i], &end.last.groups[i]
		if was.def.Concurrent() || was.holder < 0 || was.st.Offline || end.nodeOf(g) == was.holder {
			continue
		}
		fate := Fate{Group: g.def.Name, From: f.before.nodes[was.holder].name, Awaits: end.last.sites.awaited(g)}
		if was.status == unmanaged && g.status == unmanaged && g.inst.Held && d.SiteOf(fate.From) != site { // it runs on, with or without a daemon
			continue
		}
		if fate.To, fate.Why = end.place(g.def.Name); fate.To == "" {
			fate.Placeable = slices.ContainsFunc(g.list, func(k int) bool { o, _ := f.obstacle(end.last, g, k); return o.bar == barNone })
			gap, _ := f.explain(end.last, g, lost...)
			fate.Why, fate.ByDesign, fate.LacksCopy = cmp.Or(gap.Why, "it may still run on "+fate.From), gap.ByDesign, gap.Copy != replicas.Fit
			fate.Advice, fate.Command = gap.Advice, gap.Command
		}
		fates = append(fates, fate)
	}
	return fates
}
