package rebuild

import "github.com/holdfast-ha/holdfast/pkg/archive/catalog"

// bootRef stands for a node's boot files where the cluster remembers what it has signed. No job's name begins with a dot.
func bootRef(node string) catalog.Ref {
	return catalog.Ref{Subject: catalog.Subject{Job: ".rescue", Of: node}, Number: 1}
}
