package inspect

import (
	"strings"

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

// RefusedNodeFile returns the concern of a daemon that runs with its previous settings, or nothing if why is nil.
func RefusedNodeFile(why error, name string) []concern.Concern {
	if why == nil {
		return nil
	}
	return []concern.Concern{{Code: "node_file_refused", Class: "node", Object: name,
		What:    "the daemon of " + name + " could not start as configured, and runs with its previous settings",
		Why:     strings.Join(strings.Fields(why.Error()), " "),
		Advice:  "Before the next boot, repair this and restart the daemon. To test node.yaml and the machine, run on " + name,
		Command: "clstrmgrd --check"}}
}
