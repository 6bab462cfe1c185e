package scheduler

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// onlyPreferred reports whether a move has no better reason than a preference for another node.
func onlyPreferred(c state.Cause) bool { return c == state.CauseFallback || c == state.CauseApart }

// losesData reports whether a node warns that a stop of the group, or of a child that would stop with it, loses data.
func losesData(m *model, g *group) bool {
	for i := range m.v.Concerns {
		c := &m.v.Concerns[i]
		if c.Code == cause.StartLosesData.Code && (c.Group == g.def.Name ||
			slices.ContainsFunc(descendants(m, g), func(child int) bool { return m.groups[child].def.Name == c.Group })) {
			m.note(g, "it stays on "+m.nodes[g.holder].name+", because a warning is open: "+c.Sentence())
			return true
		}
	}
	return false
}

// preferred returns the running groups that leave for a mere preference, and the children that stop with them.
func preferred(m *model) (names []string) {
	for i := range m.groups {
		if g := &m.groups[i]; g.status == online && onlyPreferred(g.leave.cause) {
			names = append(names, g.def.Name)
			for _, child := range descendants(m, g) {
				names = append(names, m.groups[child].def.Name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// MayServePreference reports whether a decision may be a step of a move that is a mere preference. A stop that follows
// from another one does not say from which, so all of those count while there is such a move.
func (r Result) MayServePreference(d Decision) bool {
	follows := slices.Contains([]state.Cause{state.CauseParent, state.CauseDependency, state.CauseSameNode, state.CauseDisplaced}, d.Cause)
	return len(r.Preferred) > 0 && d.Op == OpRelease && (onlyPreferred(d.Cause) || follows)
}
