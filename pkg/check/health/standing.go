package health

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// A Standing is the state of a group as a whole.
type Standing struct {
	State string   // that of an instance, or one of the words below
	Nodes []string // that the state is about
	// Since is when that state began, or nil if that is not known.
	Since *time.Time
}

// The states of a group that say more than its instances do.
const (
	Suspended = "SUSPENDED"
	Waiting   = "WAITING" // for its start
	Failed    = "FAILED"  // an application has
	NoRoute   = "NO ROUTE"
	Routing   = "ROUTING"
	NoNetwork = "NO NETWORK"
	NoAnswer  = "NO ANSWER"
)

// StandingOf returns the state that all tools show for a group.
func StandingOf(st *api.Status, g *api.Group) Standing {
	s := ofInstances(st, g)
	failed := slices.IndexFunc(g.Applications, func(a api.Application) bool { return a.State == api.AppFailed })
	switch {
	case g.Suspended:
		return Standing{State: Suspended, Nodes: s.Nodes}
	case s.State == api.GroupOffline && g.Queued != nil:
		return Standing{State: Waiting, Nodes: []string{g.Queued.Node}}
	case s.State != api.GroupOnline:
	case failed >= 0:
		return Standing{Failed, s.Nodes, g.Applications[failed].Since}
	case Unrouted(st, g.Name), g.Route != nil && g.Route.State == api.RouteFailed:
		return Standing{State: NoRoute, Nodes: s.Nodes}
	case g.Route != nil && g.Route.State == api.RoutePending:
		s.State = Routing
	case Unreachable(st, g):
		return Standing{State: NoNetwork, Nodes: s.Nodes}
	case Unanswered(st, g):
		return Standing{State: NoAnswer, Nodes: s.Nodes}
	}
	return s
}

// ofInstances returns the state that matters most among a group's instances.
func ofInstances(st *api.Status, g *api.Group) (s Standing) {
	for _, s.State = range []string{api.GroupOnline, api.GroupAcquiring, api.GroupReleasing, api.Unknown, api.GroupUnmanaged,
		api.GroupError, api.GroupTempError} {
		found := false
		for i := range g.Instances {
			in := &g.Instances[i]
			if in.State == s.State {
				found, s.Since = true, in.Since
			}
			if s.State == api.Unknown && st.Cluster.Stale() { // all other nodes are unknown, so the one that had it last is named
				if in.Was != api.GroupOffline && (in.Was != "" || in.State == api.Unknown) {
					s.Nodes = append(s.Nodes, in.Node)
				}
			} else if in.State == s.State {
				s.Nodes = append(s.Nodes, in.Node)
			}
		}
		if found {
			return s
		}
		s.Nodes = nil
	}
	return Standing{State: api.GroupOffline}
}
