package rebuild

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/archive/seal"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
)

// Signatures sign for the cluster, and remember what it has signed; *backup.Backups does.
type Signatures interface {
	Signer() (*seal.Key, error)
	Made(ctx context.Context, store string, r catalog.Ref, signer string)
	Trust(ctx context.Context, s *cluster.Store, r catalog.Ref) seal.Trust
}

// bootRef stands for a node's boot files where the cluster remembers what it has signed. No job's name begins with a dot.
func bootRef(node string) catalog.Ref {
	return catalog.Ref{Subject: catalog.Subject{Job: ".rescue", Of: node}, Number: 1}
}
