package executor

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/lvm"
)

// A VolumeManager is an executor of volume groups that lists and changes what is in them.
type VolumeManager interface {
	Sharer
	// Inventory lists all volume groups of this node. It opens no disk.
	Inventory(ctx context.Context) ([]lvm.VolumeGroup, error)
	// ChangeVolume changes a volume group that is active here, under the same conditions as an Extender. For
	// lvm.DeleteGroup it removes the logs that are all that is left in it.
	ChangeVolume(ctx context.Context, r Resource, c *lvm.VolumeChange) error
	// Borrow makes a volume group active that no node has. It overrides no mark and no reservation of another node.
	Borrow(ctx context.Context, r Resource) error
	// Refresh learns what another node has changed, without making the volume group active.
	Refresh(ctx context.Context, r Resource)
}
