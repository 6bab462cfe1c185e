package operate

import (
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/state"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
)

// needlessStop returns why a request to move a running group would only stop it, because the target node has reported
// that it cannot take it, or why a request to stop a group would harm another. It returns "" if no such problem is
// known. Force overrides this.
func needlessStop(view *state.State, concerns concern.Board, r api.Request, now time.Time) string {
	const anyway = ". Repair this, or use clmgr -f to go on anyway"
	switch {
	case r.Force || view.Definition == nil:
	case r.Op == api.OpOffline:
		return strandsFollower(view, r)
	case (r.Op == api.OpMove || r.Op == api.OpOnline) && r.Node != "":
		for _, name := range r.Groups {
			g := view.Definition.Group(name)
			if g == nil || g.Concurrent() {
				continue
			}
			holder, inst := view.Group(name).Holder()
			if why := concerns.Unready()(name, r.Node); why != "" && inst != nil && inst.State == state.Online && holder != r.Node {
				return "group " + name + " stays on " + holder + ", because " + why + anyway
			}
		}
	case r.Op == api.OpStop && r.Manage == api.ManageMove && len(r.Nodes) < len(view.Definition.ServingNodes()) &&
		(len(view.Definition.Conditions) > 0 || slices.ContainsFunc(concerns, func(c concern.Raised) bool { return c.Blocks })):
		gaps := scheduler.Gaps(view, now, concerns.Unready())
		known := scheduler.Gaps(view, now, func(string, string) string { return "" }) // gaps that the operator has arranged
		for _, name := range slices.Sorted(maps.Keys(gaps)) {
			if _, arranged := known[name]; (!arranged || gaps[name].Condition != "" && !gaps[name].ByDesign) && slices.Contains(r.Nodes, gaps[name].Node) {
				return "cluster services of " + gaps[name].Node + " keep running, because group " + name + " could not move: " + gaps[name].Why + anyway
			}
		}
	}
	return ""
}
