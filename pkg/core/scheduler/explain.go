package scheduler

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/objection"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// An Explanation says why a group is where it is, why not elsewhere, what would move it, and which timers run.
type Explanation struct {
	Group     string        `json:"group"`
	Sentences []string      `json:"sentences"`
	Nodes     []NodeVerdict `json:"nodes"` // in the group's order
}

// A NodeVerdict says whether a node could take the group in a failover now, and why or why not.
type NodeVerdict struct {
	Node   string `json:"node"`
	Can    bool   `json:"can"`
	Reason string `json:"reason"`
}

// Explain explains one group. For an undefined group it returns one sentence that says so.
func Explain(v *state.State, name string, now time.Time) Explanation {
	return ExplainWith(v, name, now, nil)
}

// ExplainWith is like Explain, but considers the votes, so that it does not promise a decision for which there would be
// no majority.
func ExplainWith(v *state.State, name string, now time.Time, votes *VoteCount) Explanation {
	return ExplainKnowing(v, name, now, votes, func(_, _ string) string { return "" })
}

// ExplainKnowing is like ExplainWith, but also considers where a start would fail.
func ExplainKnowing(v *state.State, name string, now time.Time, votes *VoteCount, unfit Unfit) Explanation {
	out := Explanation{Group: name}
	if v == nil || v.Definition == nil {
		out.Sentences = []string{"there is no cluster yet"}
		return out
	}
	m := newModel(v, now)
	i, ok := m.grpIdx[name]
	if !ok {
		out.Sentences = []string{"no resource group " + name + " is defined"}
		return out
	}
	m.decide()
	g := &m.groups[i]
	say := func(s string) {
		if s != "" {
			out.Sentences = append(out.Sentences, s)
		}
	}
	m.votes = votes
	if votes != nil && (!votes.Have || votes.Stalled != "" || votes.Deaf != "") { // the log may be out of date
		for _, s := range describeStanding(v, g.def) {
			say("last known state: " + s)
		}
		what, why := "the cluster cannot decide anything now", cmp.Or(votes.Stalled, votes.Deaf, "this node cannot reach a majority of the votes")
		if votes.Deaf != "" {
			what = "this node does not know what the cluster decides"
		}
		say(what + ", because " + why + phrase.Then(votes.Remedy))
		for _, k := range g.list {
			out.Nodes = append(out.Nodes, NodeVerdict{Node: m.nodes[k].name, Reason: what})
		}
		return out
	}
	for _, s := range describeStanding(v, g.def) {
		say(s)
	}
	say(Forecast(v, name, now))
	if s := v.Groups[name]; s != nil {
		for _, node := range v.Definition.Group(name).Nodes {
			if x := s.Instances[node]; x != nil && x.Held {
				for k := range x.Changes {
					say(x.Changes[k].Sentence(node))
				}
			}
		}
	}
	for _, d := range m.res.Decisions {
		if d.Group == name {
			say("next: " + string(d.Op) + " on " + d.Node + ": " + d.Reason)
		}
	}
	for _, n := range m.res.Notes {
		if n.Group == name && n.Node == "" {
			say(n.Sentence)
		}
	}
	for _, s := range slices.Concat(m.conditions(g), m.pairs.describe(g)) {
		say(s)
	}
	for r := range g.list {
		verdict := m.verdict(g, r)
		if why := unfit.doomed(g, verdict.Node); why != "" && verdict.Can && !v.Instance(name, verdict.Node).Held {
			verdict.Can, verdict.Reason = false, why
		}
		out.Nodes = append(out.Nodes, verdict)
	}
	say(m.wouldMove(g, unfit))
	return out
}

// conditions describes the lasting effects of operator requests, failures and timers.
func (m *model) conditions(g *group) []string {
	out := describePlacement(g.st)
	if s := m.earlierBoot(g); s != "" {
		out = append(out, s)
	}
	if g.st.Suspended {
		out = append(out, "it is suspended, so the cluster does not touch it and no other node takes it over. To end this: clmgr resume resource_group "+g.def.Name)
	}
	runsOn := ""
	if g.status == online {
		runsOn = m.nodes[g.holder].name
	}
	return slices.Concat(out, describeTroubles(g.def, g.st, runsOn), describeTimers(m.v, g.def, g.st, g.status == free, m.now))
}

// verdict says whether the node at position r of the list could take the group in a failover now.
func (m *model) verdict(g *group, r int) NodeVerdict {
	k := g.list[r]
	n := &m.nodes[k]
	v := NodeVerdict{Node: n.name}
	if g.def.Concurrent() {
		v.Reason = m.concurrentBar(g, r)
		v.Can = v.Reason == ""
		if i := g.insts[r]; i != nil && i.Held {
			v.Can, v.Reason = i.State == state.Online, "it is "+string(i.State)+" here"
		}
		return v
	}
	if g.holder == k && g.status != free {
		v.Can = g.status == online
		v.Reason = "it is " + string(m.v.Shown(g.def.Name, n.name).State) + " here"
		return v
	}
	members := []int{g.index}
	o, of, crowds := m.obstacleOrCrowded(members, k, situation{leaving: -1, displace: true})
	if o.bar == barNone && m.marked(members, k, true) == marked {
		o, of = obstacle{bar: barMarked}, g
	}
	bySite := m.sites.obstacle(members, k)
	if o.bar == barNone && bySite.bar == barSiteSet {
		o, of = bySite, g
	}
	if o.bar != barNone {
		v.Reason = m.sentence(of, n, o)
		return v
	}
	if v.Reason = missingFirst(m, g); v.Reason != "" {
		return v
	}
	v.Can = true
	switch {
	case stillRunsOn(m.v, g.def) != "":
		v.Reason = "only once " + stillRunsOn(m.v, g.def) + " has stopped it, or is off"
	case slices.Contains(m.v.Awaited(""), n.name):
		v.Reason = "only once it answers, which it has not done since the cluster's start"
	case g.status == online && m.votes.Without(m.nodes[g.holder].name) != "":
		v.Reason = "only if an operator moves it there, because the cluster could not decide anything after a failure of " + m.nodes[g.holder].name
	case g.def.Fallover == cluster.FalloverBringOffline:
		v.Reason = "only if an operator moves it there, because its failover policy is BO"
	case bySite.bar == barSite:
		v.Reason = bySite.other
	case crowds:
		v.Reason = "only if no other node has room, because it would displace groups of a lower priority there"
	case m.displacedTier(members, k) >= 0:
		v.Reason = "it would displace a group of a lower tier there"
	case m.marked(members, k, true) != unmarked:
		v.Reason = "only if no other node can take it, because its application failed there before"
	case n.manual:
		v.Reason = "only in a failover, because cluster services were started manually there"
	case m.pairs.on(members, k) != nil:
		v.Reason = "only if no other node can take it, because it stays apart from " + m.pairs.on(members, k).def.Name
	}
	if g.status == online {
		if r := advised(m, objection.Operator, concern.Step{Group: g.def.Name, From: m.nodes[g.holder].name, To: n.name}); r != nil {
			v.Reason = cmp.Or(v.Reason, "it is up") + ", but a warning is open: " + r.Sentence()
		}
	}
	v.Reason = cmp.Or(v.Reason, "it is up and has everything that the group needs")
	m.checks.judge(g, k, &v)
	return v
}

// missingFirst names a group that must run before this one can start, and that is neither running nor on its way.
func missingFirst(m *model, g *group) string {
	for _, i := range slices.Concat(g.parents, g.targets) {
		if first := &m.groups[i]; first.status == free && first.target < 0 && !first.def.Concurrent() {
			return "it starts only after " + first.def.Name + ", which is not online"
		}
	}
	return ""
}

// restartingParent names a parent, or one of theirs, whose application has failed and is being restarted. That may fail again.
func (m *model) restartingParent(g *group, seen map[int]bool) string {
	for _, i := range g.parents {
		if p := &m.groups[i]; !seen[i] {
			if seen[i] = true; m.stays(p, func(s state.Service) bool { return s == state.ServiceRestarting }) {
				return p.def.Name
			}
			if name := m.restartingParent(p, seen); name != "" {
				return name
			}
		}
	}
	return ""
}

// wouldMove says what would take the group elsewhere.
func (m *model) wouldMove(g *group, unfit Unfit) string {
	if g.status != online || g.def.Concurrent() || g.st.Suspended {
		return ""
	}
	here := m.nodes[g.holder].name
	var out []string
	end := afterDeath(m.v, m.now, m.nodes[g.holder].st, nil)
	to, why := end.place(g.def.Name)
	if to != "" && unfit.doomed(g, to) == "" && len(g.parents)+len(g.targets) > 0 { // it needs starts that may fail
		end = afterDeath(m.v, m.now, m.nodes[g.holder].st, func(after *model) {
			for i := range after.groups {
				(&gapFinder{unfit: unfit}).excludeUnfit(after, &after.groups[i])
			}
		})
		to, why = end.place(g.def.Name)
	}
	if lack := m.votes.Without(here); lack != "" {
		out = append(out, "if "+here+" fails, no other node can take it over, because "+lack+phrase.Then(m.votes.Remedy))
	} else if lack := missingFirst(m, g); lack != "" && to == "" {
		out = append(out, "if "+here+" fails, no other node takes it over, because "+lack)
	} else if to != "" && unfit.doomed(g, to) != "" {
		out = append(out, "if "+here+" fails, the cluster tries "+to+" first, but "+unfit.doomed(g, to))
	} else if to != "" {
		s := "if " + here + " fails, it moves to " + to
		if parent := m.restartingParent(g, map[int]bool{}); parent != "" {
			s = "if " + here + " fails, it waits until " + parent + " serves again, and then moves to " + to
		}
		v := NodeVerdict{Can: true}
		if m.checks.judge(g, m.nodeIdx[to], &v); !v.Can {
			s += " as a last resort"
		}
		out = append(out, s+" ("+why+")"+proofCaveat(m.v, m.nodes[g.holder].st, g.inst))
	} else {
		gap, _ := (&gapFinder{before: m, unfit: unfit}).explain(end.last, &end.last.groups[g.index], m.nodes[g.holder].st)
		out = append(out, "if "+here+" fails, it stays offline, because "+gap.Why)
	}
	returns := g.def.SitePolicy == cluster.PreferPrimarySite && m.sites.crosses(g.list[0], g.holder)
	switch {
	case g.def.Fallback == cluster.NeverFallback && !returns:
		out = append(out, "it never falls back by itself (NFB)")
	case g.st.Override != nil:
		out = append(out, "it does not fall back while it stays where the operator has placed it")
	case returns:
		out = append(out, "it returns to its primary site "+m.sites.of[g.list[0]]+" when a node there can take it")
	case g.def.SitePolicy == cluster.OnEitherSite:
		out = append(out, "it falls back only inside its site (SITE_POLICY=either)")
	case g.def.Rank(here) > 0:
		out = append(out, "it falls back when a node that comes before "+here+" in its list can take it")
	}
	return strings.Join(out, "; ")
}
