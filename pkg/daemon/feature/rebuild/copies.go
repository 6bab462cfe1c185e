package rebuild

import (
	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// endangersData returns why a rebuild could destroy replicated data that no other node has, or "". Whether the data is
// on the disks that are restored is not known here.
func endangersData(view *state.State, node string) string {
	const anyway = ". If its data is lost anyway, or is on disks that the rebuild leaves alone, use clmgr -f"
	for _, name := range view.GroupNames() {
		switch set := view.Group(name).Copies; {
		case set.IsNew():
		case set.IsCurrent(node) && len(set.Current) == 1:
			return "node " + node + " has the only current copy of group " + name + ", which a rebuild may overwrite; see clmgr explain " + name + anyway
		case set.IsKept(node):
			return "node " + node + " has a kept copy of group " + name + ", which a rebuild may overwrite. To give it up: clmgr discard copy " +
				name + " NODE=" + node + anyway
		}
	}
	return ""
}
