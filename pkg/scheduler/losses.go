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

// doubtOf returns the open warning that keeps the members from a node that they merely prefer, or "". It is any for which
// an operator would need force. For a group with data it is also another configuration: no list names every setting
// that chooses the data, and nobody has decided that this one is the right one.
func doubtOf(m *model, members []int, k int) string {
	for _, i := range members {
		g, node := m.groups[i].def, m.nodes[k].name
		if why := m.v.Concerns.Doubt(g.Name, node); why != "" {
			return "a warning is open: " + why
		}
		for j := range m.v.Concerns {
			if c := &m.v.Concerns[j]; c.Code == cause.ConfigDiffers.Code && c.Group == g.Name && c.Node == node && len(g.FileSystems)+len(g.VolumeGroups) > 0 {
				return "a warning is open: " + c.Sentence()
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
