package status

import (
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func routeOf(view *state.State, def *cluster.ResourceGroup) *api.Route {
	g := view.Group(def.Name)
	if g == nil || g.Route == nil {
		return nil
	}
	node, i := g.Holder()
	switch {
	case i == nil, view.Shown(def.Name, node).State != state.Online, len(view.Definition.RoutedByAgent(def, node)) == 0:
		return nil
	case g.Route.IsSet(i.Generation):
		return &api.Route{State: api.RouteSet, Node: node}
	case g.Route.HasFailed(i.Generation):
		return &api.Route{State: api.RouteFailed, Node: node}
	}
	return &api.Route{State: api.RoutePending, Node: node}
}
