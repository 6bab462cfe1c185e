package scheduler

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// The nodes measure their links and keep the time themselves (package daemon/loss). A holder whose link has lost packets
// for long enough names the standbys whose links are clean, and withdraws that when either changes. A bad link still
// carries some service, so it never keeps a group that is down from starting.

// linkReports returns the concerns about links that the planner acts on.
func linkReports(v *state.State) (list concern.Board) {
	if !state.LeavesBadLinks(v) {
		return nil
	}
	for i := range v.Concerns {
		switch v.Concerns[i].Code {
		case problem.LinkLossy.Code, problem.LinkBetter.Code, problem.LinkOnTrial.Code:
			list = append(list, v.Concerns[i])
		}
	}
	return list
}

// shunnedLink returns the report that a link which the members need loses packets on the node, or did so lately. An
// operator who has placed them there since then knows better.
func shunnedLink(m *model, members []int, k int) *concern.Raised {
	for i := range m.links {
		r := &m.links[i]
		if r.Code == problem.LinkBetter.Code || r.Node != m.nodes[k].name ||
			!slices.ContainsFunc(members, func(g int) bool { return contains(m.groups[g].nets, r.Object) }) {
			continue
		}
		if o := m.override(&m.units[m.groups[members[0]].unit]); o == nil || o.Node != r.Node || !o.At.After(r.Since) {
			return r
		}
	}
	return nil
}

// badLinksLast puts the nodes with such a link behind the others. It leaves none out.
func badLinksLast(m *model, members, candidates []int) []int {
	if len(m.links) == 0 {
		return candidates
	}
	var first, last []int
	for _, k := range candidates {
		if shunnedLink(m, members, k) == nil {
			first = append(first, k)
		} else {
			last = append(last, k)
		}
	}
	return append(first, last...)
}

// escapeLink looks for a node for members whose link loses packets. why is "" if they stay.
func escapeLink(m *model, members []int, lead *group, at int) (c choice, why string) {
	bad := shunnedLink(m, members, at)
	if bad == nil || bad.Code != problem.LinkLossy.Code {
		return c, ""
	}
	stays := "it moves only when that has lasted, and only to a node whose link is clean"
	var clean []string
	for i := range m.links {
		r := &m.links[i]
		k, known := m.nodeIdx[r.Object]
		if r.Code != problem.LinkBetter.Code || r.Node != bad.Node || r.Source != bad.Source || !known {
			continue
		}
		if there := shunnedLink(m, members, k); there != nil {
			stays = there.What
		} else if failsMore(m, members, k, at) {
			stays = r.Object + " does not pass its conditions"
		} else {
			clean = append(clean, r.Object)
		}
	}
	if len(clean) > 0 {
		c = m.choose(members, intent{phase: state.PhaseRecover, fallover: lead.def.Fallover, lead: lead, calm: true, clean: clean}, at)
		if c.node >= 0 {
			return c, bad.What + "; this has lasted and still holds, and the link of " + m.nodes[c.node].name + " is clean"
		}
		stays = c.why
	}
	m.note(lead, "it stays on "+bad.Node+" although "+bad.What+", because "+stays)
	return c, ""
}

// failsMore reports whether a condition speaks against node k but not against node at. It would send the members back.
func failsMore(m *model, members []int, k, at int) bool {
	here := m.checks.findings(members, at)
	return slices.ContainsFunc(m.checks.findings(members, k), func(f finding) bool {
		return !slices.ContainsFunc(here, func(h finding) bool { return h.condition == f.condition })
	})
}
