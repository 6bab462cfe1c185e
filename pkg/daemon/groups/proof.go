package groups

import "github.com/holdfast-ha/holdfast/pkg/core/state"

// lastHolderGone returns the reason why a start may override the ownership tags and reservations that the group's last
// holder left on the disks (executor.Proof), or "" if it may not.
//
// A dead node leaves those behind. So does a node that has lost its disks: it releases the group, but cannot record
// that on them. A failed acquisition is not a reason, because it may be caused by someone using the disks by hand.
func lastHolderGone(g *state.Group) string {
	if g.Unreleased != "" || len(g.Tried) == 0 {
		return g.Unreleased
	}
	first := g.Tried[0]
	if mark := g.Marks[first]; mark != nil && mark.Kind == state.MarkApplication {
		return first + " has released the group after a failure"
	}
	return ""
}
