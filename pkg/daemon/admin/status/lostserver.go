package status

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// waitsAfterServerLoss reports whether some node's groups move only if a fence device says that it is off. An HMC or a
// service processor cannot say that of a server that has lost all power.
func waitsAfterServerLoss(view *state.State) bool {
	return view.Definition != nil && slices.ContainsFunc(view.NodeNames(), func(name string) bool {
		n := view.Node(name)
		return n != nil && n.Dead == nil && n.Armed != nil && !n.Armed.TimeProves() && len(view.Definition.FenceDevicesOf(name)) > 0 &&
			!disksFreeAll(view, name)
	})
}

// disksFreeAll reports whether taking the node's disks would free all its groups, as far as is known.
func disksFreeAll(view *state.State, node string) bool {
	freed := scheduler.Takeable(view, node)
	return len(freed) > 0 && len(freed) == len(view.Holds(node, view.Node(node).Incarnation))
}
