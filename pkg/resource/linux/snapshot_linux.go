package linux

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

var _ executor.Snapshotter = (*VolumeGroups)(nil)

// Snapshot takes a snapshot of each mounted file system of the volume group.
func (x *VolumeGroups) Snapshot(ctx context.Context, r executor.Resource) (executor.Snapshot, error) {
	return x.snapshots.Make(ctx, r.Name)
}

// EndSnapshot removes the snapshots of backups.
func (x *VolumeGroups) EndSnapshot(ctx context.Context, r executor.Resource) error {
	return x.snapshots.End(ctx, r.Name)
}

// snapshotNode gives the snapshot code access to this node's volume groups.
type snapshotNode struct{ x *VolumeGroups }

// LVM runs lvm in a separate scope, so that a release never finds the volume group busy.
func (n snapshotNode) LVM(ctx context.Context, group string, limit time.Duration, args ...string) (string, error) {
	o := n.x.run(ctx, executor.Command{Scope: executor.Scope{Kind: "snapshot", Name: group}, Op: args[0], Args: withSettings(args), Unrecorded: args[0] == "lvs", OutputLimit: reportLimit,
		Timeout: limit}, "lvm")
	if o.Err != nil {
		return "", lastSaid(o)
	}
	return o.Output, nil
}

func (n snapshotNode) Active(group string) (bool, error) {
	devices, err := n.x.devices(group)
	return len(devices) > 0, err
}

func (n snapshotNode) Mounted(group, volume string) (point, fsType string, err error) {
	devices, err := n.x.devices(group)
	if err != nil {
		return "", "", err
	}
	mounts, _, err := mountsOf(devices)
	for _, m := range mounts {
		if m.Root == "/" && m.device.name == mapperName(group, volume) {
			return m.Point, m.Type, err
		}
	}
	return "", "", err
}

// isSnapshot reports whether a device belongs to a snapshot of a backup.
func (d dmDevice) isSnapshot() bool { return strings.Contains(d.name, "-"+SnapshotTag) }

// letGo stops the backups of a volume group that is about to be deactivated, and returns a function to call afterwards.
// It costs nothing if there is no snapshot.
func (x *VolumeGroups) letGo(ctx context.Context, r executor.Resource, devices []dmDevice) (after func()) {
	if !slices.ContainsFunc(devices, dmDevice.isSnapshot) {
		return func() {}
	}
	x.log.Info("ending the backup of a volume group that leaves this node", "volume_group", r.Name)
	if err := x.snapshots.EndReaders(ctx, r.Name); err != nil {
		x.log.Warn("a backup of the volume group does not end", "volume_group", r.Name, "cause", err.Error())
	}
	return func() { x.snapshots.RemoveLeft(ctx, r.Name) }
}
