package operate

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/simulate"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// needlessStop returns why a request to move a running group would only stop it, because the target node has reported
// that it cannot take it. It returns "" if no such problem is known. Force overrides this.
func needlessStop(view *state.State, concerns concern.Board, r api.Request, now time.Time) string {
	const anyway = ". Repair this, or use clmgr -f to go on anyway"
	switch {
	case r.Force || view.Definition == nil:
	case (r.Op == api.OpMove || r.Op == api.OpOnline) && r.Node+r.Site != "":
		to := destinations(view, r, now)
		for _, name := range r.Groups {
			g := view.Definition.Group(name)
			if g == nil || g.Concurrent() {
				continue
			}
			holder, inst := view.Group(name).Holder()
			if why := concerns.Unready()(name, to[name]); why != "" && inst != nil && inst.State == state.Online && holder != to[name] {
				return "group " + name + " stays on " + holder + ", because " + why + anyway
			}
		}
	case r.Op == api.OpStop && r.Manage == api.ManageMove && len(r.Nodes) > 0 && othersRun(view, view.NodeNames(), r.Nodes):
		if why := strandsGroup(view, concerns, r.Nodes, now); why != "" {
			return why + anyway
		}
	}
	return ""
}

// othersRun reports whether cluster services run on one of the nodes that does not stop.
func othersRun(view *state.State, nodes, stopping []string) bool {
	return slices.ContainsFunc(nodes, func(n string) bool { return view.Node(n).Up() && !slices.Contains(stopping, n) })
}

// strandsGroup says which group could not move if the nodes stopped one after the other, or returns "". It accepts the
// stop of a group's last running node, and of a group that yields to another by definition.
func strandsGroup(view *state.State, concerns concern.Board, nodes []string, now time.Time) string {
	for _, node := range nodes {
		p, err := simulate.Foresee(view, now, []*state.Command{{NodeServices: &state.NodeServices{Nodes: []string{node}, Stop: state.StopMove}}})
		after := view // if the stop cannot be foreseen, only the gaps count
		if err == nil {
			after = p.After
		}
		gaps := scheduler.Gaps(view, now, concerns.Unready())
		known := sync.OnceValue(func() map[string]scheduler.Gap {
			return scheduler.Gaps(view, now, func(string, string) string { return "" })
		})
		for _, name := range slices.Sorted(maps.Keys(gaps)) {
			gap, g := gaps[name], view.Definition.Group(name)
			if gap.Node != node || !othersRun(view, g.Nodes, nodes) {
				continue
			}
			// A gap is about a crash. A planned move needs no proof of death, and the policy BO allows it.
			_, foreseen := known()[name]
			stays := g.Fallover == cluster.FalloverBringOffline
			stranded := len(api.Online(places(after, name))) == 0
			if stranded && stays {
				gap.Why = "no other node can take it (see clmgr explain " + name + ")"
			}
			if !foreseen || gap.Condition != "" || stranded && (stays || !gap.ByDesign) {
				return "cluster services of " + node + " keep running, because group " + name + " could not move: " + gap.Why
			}
		}
		view = after
	}
	return ""
}
