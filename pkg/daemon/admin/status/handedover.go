package status

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// The log keeps a suspended or unmanaged group as the operator left it, whatever happens to it afterwards. The status
// adds what is known of it since.

// handedOver marks the instances that are not known to run any more. It takes the nodes' reports about their
// applications out of the concerns, because the verdict then reports the group.
func handedOver(s *api.Status, view *state.State) {
	for k := range s.Groups {
		g := &s.Groups[k]
		for x := range g.Instances {
			in := &g.Instances[x]
			if in.State != api.GroupUnmanaged && (in.State != api.GroupOnline || !g.Suspended) {
				continue
			}
			if observed, why := outlived(view, g.Name, in.Node); observed != "" {
				in.Observed, in.Reason = observed, why
			} else {
				applicationsGone(g, in, s.Concerns)
			}
			if in.Observed != "" {
				g.Sentence = in.Reason
			}
		}
	}
	s.Concerns = slices.DeleteFunc(s.Concerns, func(p api.Problem) bool {
		return p.Code == problem.ApplicationGone.Code || p.Code == problem.ApplicationUnseen.Code
	})
}

// outlived says what the death or boot of its node means for an instance. Only a proof that the machine has stopped
// frees an unmanaged one. Otherwise just the daemon may be gone, as during an upgrade.
func outlived(view *state.State, group, node string) (observed, why string) {
	i, n := view.Instance(group, node), view.Node(node)
	switch booted := n != nil && n.Incarnation != i.Incarnation; {
	case n == nil:
	case !i.Held && n.Dead != nil:
		return api.GroupOffline, node + " is down"
	case !i.Held:
		return api.GroupOffline, node + " has been down since the group was left running there"
	case n.Dead != nil:
		return api.Unknown, "the daemon of " + node + " does not answer, and the machine may be off"
	case booted:
		return api.Unknown, node + " has booted since the group was left running there"
	}
	return "", ""
}

func applicationsGone(g *api.Group, in *api.Instance, concerns []api.Problem) {
	for _, p := range concerns {
		app, resource := api.AppOffline, "stopped"
		switch {
		case p.Group != g.Name || p.Node != in.Node:
			continue
		case p.Code == problem.ApplicationGone.Code:
			in.Observed, in.Reason = api.GroupOffline, p.What
		case p.Code == problem.ApplicationUnseen.Code:
			if app, resource = api.Unknown, "unknown"; in.Observed == "" {
				in.Observed, in.Reason = api.Unknown, p.What
			}
		default:
			continue
		}
		for k := range g.Applications {
			if a := &g.Applications[k]; a.Name == p.Object && a.Node == in.Node {
				a.State, a.Reason = app, p.What
			}
		}
		for k := range g.Resources {
			if r := &g.Resources[k]; r.Kind == "application" && r.Name == p.Object && r.Node == in.Node {
				r.State = resource
			}
		}
	}
}
