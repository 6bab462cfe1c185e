package health

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// Unrouted reports whether a group's holder has said that the platform cannot lead clients to it.
func Unrouted(st *api.Status, group string) bool {
	return slices.ContainsFunc(st.Concerns, func(p api.Problem) bool {
		return p.Group == group && (p.Code == problem.RouteNotSet.Code || p.Code == problem.ProbePortClosed.Code)
	})
}

// routeFailed stands in for the holder's own report, which is missing for a while after a restart of its daemon.
func routeFailed(j *judge) {
	for i := range j.st.Groups {
		if g := &j.st.Groups[i]; g.Route != nil && g.Route.State == api.RouteFailed && !g.Suspended && !Unrouted(j.st, g.Name) {
			j.add(problem.RouteNotSetYet.About(g.Name).On(g.Route.Node))
		}
	}
}
