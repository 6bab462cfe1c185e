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
