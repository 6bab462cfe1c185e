package conditions

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
)

// checkStandby passes on a node whose standby of the group follows, and on the group's holder while no standby does.
func checkStandby(view *state.State, group, node string) result {
	g := view.Group(group)
	if g == nil || view.Definition.Group(group) == nil {
		return result{why: "group " + group + " is not defined", unknown: true}
	}
	holder, _ := g.Holder()
	follows := func(n string) bool {
		return n != holder && view.Node(n).Up() && g.Copies.IsCurrent(n) && g.Copies.Standbys[n].State == copies.Running && !g.Copies.Rests(n)
	}
	switch {
	case follows(node):
	case node != holder:
		return answered("no current standby of " + group + " runs there")
	case slices.ContainsFunc(view.Definition.Group(group).Nodes, follows):
		return answered("the primary of " + group + " runs there, and a standby follows elsewhere")
	}
	return result{}
}

func answered(why string) result { return result{why: why, kind: why, answered: true} }
