package rebuild

import "github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"

// bootRef identifies a node's boot files in the cluster's signature ledger. No job name begins with a dot.
func bootRef(node string) catalog.Ref {
	return catalog.Ref{Job: ".rescue", Of: node, Number: 1}
}
