package groups

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// LeaveLog notes the resources under the lease that are not stopped yet. Call it in each pass of a node that is about to
// set aside the log that defines them.
func (gs *Groups) LeaveLog(view *state.State, armed bool) {
	var keys []string
	for _, name := range view.GroupNames() {
		if g := gs.Known(name); armed && g != nil && g.unstopped && view.Instance(name, gs.Name()).State != state.Unmanaged {
			for _, t := range gs.exclusive(view.Definition, name) {
				keys = append(keys, t.Key)
			}
		}
	}
	if gs.needs.Starts.setLeft(keys) {
		gs.storeStarts()
	}
}

// ResetForLeftOvers resets the node if the new log's definition lacks a resource that LeaveLog has noted, and reports
// whether it does. Nothing else could stop that resource, or even see it, and the definition may have the same service
// under another name. Call it before the node gives its account, with a view of the present.
func (gs *Groups) ResetForLeftOvers(view *state.State) bool {
	unknown := slices.Clone(gs.needs.Starts.left())
	if len(unknown) == 0 {
		return false
	}
	for _, name := range view.GroupNames() {
		for _, t := range gs.exclusive(view.Definition, name) {
			unknown = slices.DeleteFunc(unknown, func(key string) bool { return key == t.Key })
		}
	}
	if len(unknown) > 0 {
		gs.needs.Watchdog.Reset("it could not stop a group whose resources the cluster has forgotten, because it has gone back to an older definition")
		return true
	}
	gs.needs.Starts.setLeft(nil)
	gs.storeStarts()
	return false
}
