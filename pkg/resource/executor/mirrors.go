package executor

import "context"

// A MirrorKeeper is a Watcher of volume groups whose mirrors the system does not repair by itself.
type MirrorKeeper interface {
	// CheckMirrors is like Monitor, but also returns what it found.
	CheckMirrors(ctx context.Context, r Resource) (Result, MirrorState)
	// RepairMirrors takes back the disks that have returned, and synchronises stale copies. That may take hours, during
	// which CheckMirrors may be called. The caller holds the resource, and ends the call before it calls Stop.
	RepairMirrors(ctx context.Context, r Resource) error
}

// A MirrorState describes the copies of a volume group's data.
type MirrorState struct {
	// Known is set if Disks is complete.
	Known bool
	// Disks are those that are missing or have stale partitions.
	Disks []FaultyDisk
	// Incomplete names the logical volumes that have no complete current copy.
	Incomplete []string
}

// A FaultyDisk has stale partitions, or is missing.
type FaultyDisk struct {
	Name    string // on this node
	ID      string // on all nodes
	Missing bool
	Removed bool // it is missing, and the system will not look for it
}

type outdatedKey struct{}

// WithOutdatedDisks gives a Start under the context the IDs of the disks that the group's last holder found faulty. A
// disk that was away does not know itself that it has missed writes.
func WithOutdatedDisks(ctx context.Context, ids []string) context.Context {
	return context.WithValue(ctx, outdatedKey{}, ids)
}

// OutdatedDisks returns the value set by WithOutdatedDisks.
func OutdatedDisks(ctx context.Context) []string {
	ids, _ := ctx.Value(outdatedKey{}).([]string)
	return ids
}
