package scheduler

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/objection"
)

// onlyPreferred reports whether a move has no better reason than a preference for another node.
func onlyPreferred(c state.Cause) bool { return c == state.CauseFallback || c == state.CauseApart }

// advised returns the first advice that has an effect on the steps, or nil.
func advised(m *model, motive objection.Motive, steps ...concern.Step) *concern.Raised {
	if list := m.advice.Against(motive, steps...); len(list) > 0 {
		return list[0].Finding
	}
	return nil
}

// preferenceWaits reports whether advice speaks against a move for a mere preference, or against the stops of the
// children that go with it.
func preferenceWaits(m *model, members []int, at, to int) bool {
	if len(m.advice) == 0 {
		return false
	}
	var steps []concern.Step
	for _, i := range members {
		steps = append(steps, concern.Step{Group: m.groups[i].def.Name, From: m.nodes[at].name, To: m.nodes[to].name})
		for _, c := range descendants(m, &m.groups[i]) {
			for _, k := range m.groups[c].list {
				steps = append(steps, concern.Step{Group: m.groups[c].def.Name, From: m.nodes[k].name, ForMove: true})
			}
		}
	}
	r := advised(m, objection.Preference, steps...)
	if r != nil {
		g := &m.groups[members[0]]
		m.note(g, "it does not move to "+m.nodes[to].name+" by itself, because a warning is open: "+r.Sentence())
		m.res.Waiting = append(m.res.Waiting, Wait{Preference{g.def.Name, m.nodes[to].name}, *r})
	}
	return r != nil
}

// A Wait is a move for a preference that advice holds back.
type Wait struct {
	Preference
	For concern.Raised
}

// advisedLast puts the nodes against which there is advice behind the others. It leaves none out.
func advisedLast(m *model, members, candidates []int) []int {
	if len(m.advice) == 0 {
		return candidates
	}
	var first, last []int
	for _, k := range candidates {
		if adviceAgainst(m, members, k) == nil {
			first = append(first, k)
		} else {
			last = append(last, k)
		}
	}
	return append(first, last...)
}

func adviceAgainst(m *model, members []int, k int) *concern.Raised {
	for _, i := range members {
		if r := advised(m, objection.Recovery, concern.Step{Group: m.groups[i].def.Name, To: m.nodes[k].name}); r != nil && !objection.AgainstAnyNode(r.Code) {
			return r
		}
	}
	return nil
}

// passedOver names a node that comes before the chosen one, and was ranked behind it.
func passedOver(m *model, members, candidates []int, chosen int) string {
	if len(m.advice) > 0 && adviceAgainst(m, members, chosen) == nil {
		for _, k := range candidates[:slices.Index(candidates, chosen)] {
			if m.nodes[k].bar == barNone && adviceAgainst(m, members, k) != nil {
				return ", apart from " + m.nodes[k].name + ", which has a warning"
			}
		}
	}
	return ""
}

// A Preference is a stop of a running group that has no better reason than that a node is preferred.
type Preference struct {
	Group string
	To    string // empty for a child, which only stops with its parent
}

func preferred(m *model) (list []Preference) {
	for i := range m.groups {
		if g := &m.groups[i]; g.status == online && onlyPreferred(g.leave.cause) {
			list = append(list, Preference{Group: g.def.Name, To: m.nodes[g.leave.to].name})
			for _, child := range descendants(m, g) {
				if p := (Preference{Group: m.groups[child].def.Name}); !slices.Contains(list, p) {
					list = append(list, p)
				}
			}
		}
	}
	return list
}

// MayServePreference reports whether a decision may be a step of a move that is a mere preference. A stop that follows
// from another one does not say from which, so all of those count while there is such a move.
func (r Result) MayServePreference(d Decision) bool {
	follows := slices.Contains([]state.Cause{state.CauseParent, state.CauseDependency, state.CauseSameNode, state.CauseDisplaced}, d.Cause)
	return len(r.Preferred) > 0 && d.Op == OpRelease && (onlyPreferred(d.Cause) || follows)
}
