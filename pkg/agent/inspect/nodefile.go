package inspect

import (
	"github.com/holdfast-ha/holdfast/pkg/config"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
)

// NodeFileConcerns lists the settings in a node's file that appear to forbid something but do not.
func NodeFileConcerns(n *config.Node, name string) []concern.Concern {
	if !n.EmptyPrograms() {
		return nil
	}
	return []concern.Concern{{Code: "programs_unlimited", Class: "node", Object: name,
		What: "node " + name + " lets the cluster run all programs of root", Why: "programs: in its node.yaml has no entries",
		Advice: "List the allowed directories there, or remove the key. Then restart the daemon"}}
}
