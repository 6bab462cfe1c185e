package status

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// works lists who works on what, the newest first.
func works(view *state.State) (list []api.Work) {
	add := func(works []state.Work, group, node string) {
		for _, w := range works {
			one := api.Work{Kind: string(w.Kind), Group: group, Node: node, By: w.By, Since: w.Since, Until: w.Until}
			if w.Kind == state.WorkMoved {
				one.Node = view.Group(group).Override.Node
			}
			list = append(list, one)
		}
	}
	for i := range view.Definition.Nodes {
		if n := view.Node(view.Definition.Nodes[i].Name); n != nil {
			add(n.Works, "", n.Name)
		}
	}
	for i := range view.Definition.ResourceGroups {
		if g := view.Group(view.Definition.ResourceGroups[i].Name); g != nil {
			add(g.Works, g.Name, "")
		}
	}
	slices.SortStableFunc(list, func(a, b api.Work) int { return b.Since.Compare(a.Since) })
	return list
}

func orders(view *state.State) (list []api.Order) {
	for i := range view.Orders {
		o := &view.Orders[i]
		one := api.Order{Number: o.Number, Due: o.Due, What: o.What, By: o.By, Op: api.Op(o.Wish.Op), Groups: o.Wish.Groups, Nodes: o.Wish.Nodes, Begun: o.Begun != 0,
			Dropped: o.Dropped}
		if o.Wish.Node != "" {
			one.Nodes = []string{o.Wish.Node}
		}
		list = append(list, one)
	}
	return list
}
