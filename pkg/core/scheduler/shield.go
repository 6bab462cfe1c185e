package scheduler

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// Unshields says why a request must not release a group whose disks were taken from a node that may still run, or
// returns "". The reservation ends with the varyoff, and the disks would accept that node's writes again.
//
// A stop with a move can be forced, because a machine that shuts down asks for one, and will not wait.
func Unshields(v *state.State, c *state.Command, forced bool) string {
	if len(v.Preemptible) == 0 {
		return ""
	}
	for _, name := range v.GroupNames() {
		lost := v.DisksTakenFrom(name)
		if lost == "" {
			continue
		}
		holder, _ := v.Group(name).Holder()
		stops := c.NodeServices != nil && (c.NodeServices.Stop == state.StopOffline || c.NodeServices.Stop == state.StopMove && !forced) &&
			(len(c.NodeServices.Nodes) == 0 || slices.Contains(c.NodeServices.Nodes, holder))
		moves := c.MoveGroup != nil && c.MoveGroup.Group == name && c.MoveGroup.Node != holder ||
			c.OnlineGroup != nil && c.OnlineGroup.Group == name && c.OnlineGroup.Node != "" && c.OnlineGroup.Node != holder
		if holder != "" && (stops || moves || c.OfflineGroup != nil && c.OfflineGroup.Group == name) {
			return "group " + name + " cannot be stopped, because node " + lost + " may only hang, and could then write to its disks again. " +
				"Make sure that " + lost + " is off, then run: clmgr confirm node_down " + lost
		}
	}
	return ""
}
