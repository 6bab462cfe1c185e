package executor

import "context"

// A Disk is a physical volume as this node sees it.
type Disk struct {
	Name string // local name: hdisk3, sdb
	Path string // of its device
	// ID identifies the disk on every node: a PVID on AIX, a path below /dev/disk/by-id on Linux. It is empty if the
	// disk has none.
	ID          string
	Serial      string
	Bytes       int64 // 0 if unknown
	VolumeGroup string
	State       string // local volume group state: active, concurrent, locked, or empty if inactive
	Use         string // other detected use of the disk
}

// A DiskLister is an Executor of volume groups that can list the node's disks. It changes nothing.
type DiskLister interface {
	Disks(ctx context.Context) ([]Disk, error)
}

// A Sharer is an Executor of volume groups on a system where each node must import a new volume group before using it
// (AIX). The caller ensures that only one node works on the volume group at a time, and that it is varied off
// everywhere in between.
type Sharer interface {
	// Create creates the volume group and varies it off again. The caller must know that the disks are unused.
	Create(ctx context.Context, r Resource, disks []string) error
	// Learn imports a volume group that another node has created, and varies it off again.
	Learn(ctx context.Context, r Resource) error
	// Forget undoes Learn.
	Forget(ctx context.Context, r Resource) error
	// Destroy undoes Create. The volume group must be empty.
	Destroy(ctx context.Context, r Resource, disks []string) error
}
