package executor

import (
	"context"
)

// A Snapshotter is an Executor of volume groups that can take point-in-time snapshots of their file systems for a
// backup. The group keeps running meanwhile, and leaves the node without waiting: Stop kills the processes of ReaderOf,
// and Start removes any leftovers.
type Snapshotter interface {
	// Snapshot finds the mounted file systems of a volume group that is active here, and makes a snapshot of each.
	Snapshot(ctx context.Context, r Resource) (Snapshot, error)
	// EndSnapshot removes all snapshots of backups. It does nothing if there are none.
	EndSnapshot(ctx context.Context, r Resource) error
}

// A Snapshot is the view of a volume group that a backup reads.
type Snapshot struct {
	FileSystems []Frozen `json:"file_systems"`      // outermost first
	Live        string   `json:"live,omitempty"`    // if set, why the mounted files are read instead of a snapshot
	Without     []string `json:"without,omitempty"` // logical volumes excluded because they have no mounted file system
	Apart       string   `json:"apart,omitempty"`   // if set, why the snapshots were taken at different times
}

// A Frozen is one file system of a snapshot.
type Frozen struct {
	MountPoint string `json:"mount_point"`      // where the file system itself is mounted
	Type       string `json:"type"`             // of the file system
	Device     string `json:"device,omitempty"` // the unmounted snapshot device; empty if there is none
}

// ReaderOf returns the scope of the processes that read a volume group for a backup.
func ReaderOf(volumeGroup string) Scope { return Scope{Kind: "backup_reader", Name: volumeGroup} }
