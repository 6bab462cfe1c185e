package executor

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/lvm"
)

// A LayoutReader is an executor of volume groups on a system where each node keeps its own description of them, and
// where nothing stops a second node from using one. Its methods change nothing, and wait for no lock.
type LayoutReader interface {
	// Layout describes a volume group on this node, whether or not it is active here.
	Layout(ctx context.Context, r Resource) (Layout, error)
	// Unguarded lists the mount points of the volume group that another node could mount at the same time.
	Unguarded(ctx context.Context, r Resource) ([]string, error)
	// MountTable lists all that is mounted on this node.
	MountTable(ctx context.Context) ([]TableEntry, error)
}

// A Layout is what one node knows of a volume group. Nodes exchange it.
type Layout struct {
	Active bool `json:"active,omitempty"`
	// Disks has the IDs of the disks that work in the active volume group.
	Disks []string `json:"disks,omitempty"`
	// Mounted has its mounts, oldest first, and Entries its file systems in the system's table.
	Mounted []TableEntry `json:"mounted,omitempty"`
	Entries []TableEntry `json:"entries,omitempty"`

	// Visible has the IDs of all disks of the node, and Table the system's whole table.
	Visible []string     `json:"-"`
	Table   []TableEntry `json:"-"`
	// Release is the command line that ends this node's use of the active volume group.
	Release string `json:"-"`
}

// A TableEntry is a file system that is mounted, or that the system's table describes.
type TableEntry struct {
	Device string `json:"device"`
	Point  string `json:"point"`
	Type   string `json:"type,omitempty"`
	AtBoot bool   `json:"at_boot,omitempty"`
	// Options are those of the table that matter to an application, sorted.
	Options string `json:"options,omitempty"`
	// ReadOnly is set only for what is mounted.
	ReadOnly bool `json:"-"`
}

// An UnmountedLister is an executor of volume groups that finds the file systems in them.
type UnmountedLister interface {
	// Unmounted lists those that are not in use, in a volume group that is active here. It names their mount points, or
	// else their devices.
	Unmounted(ctx context.Context, r Resource) ([]string, error)
}

// A SpreadReader is an executor of volume groups that reads on which disks their copies lie.
type SpreadReader interface {
	Spread(ctx context.Context, r Resource) (lvm.Spread, error)
}

// A RiskReader is an executor of volume groups that reads the settings which endanger a takeover.
type RiskReader interface {
	// Risks lists the mirrored logical volumes without write consistency, and says whether volumes may be encrypted.
	Risks(ctx context.Context, r Resource) (inconsistent []string, encrypted bool, err error)
}
