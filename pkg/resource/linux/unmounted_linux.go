package linux

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

var _ executor.UnmountedLister = (*VolumeGroups)(nil)

// Unmounted implements executor.UnmountedLister. A logical volume that a process has open, such as the disk of a virtual
// machine, is in use.
func (x *VolumeGroups) Unmounted(ctx context.Context, r executor.Resource) (names []string, err error) {
	devices, err := x.devices(r.VolumeGroup.Name)
	if err != nil {
		return nil, err
	}
	mounts, _, err := mountsOf(devices)
	if err != nil {
		return nil, err
	}
	for _, d := range devices {
		if d.isSnapshot() || len(d.holders) > 0 || slices.ContainsFunc(mounts, func(m volumeMount) bool { return m.device.kernel == d.kernel }) {
			continue
		}
		if x.hasFileSystem(ctx, r, d) && len(d.elsewhere()) == 0 && len(d.processes()) == 0 {
			names = append(names, "/dev/mapper/"+d.name)
		}
	}
	return names, ctx.Err()
}

// hasFileSystem asks blkid, because a read of our own could hang.
func (x *VolumeGroups) hasFileSystem(ctx context.Context, r executor.Resource, d dmDevice) bool {
	tool, err := findTool("blkid")
	if err != nil {
		return false
	}
	out := x.o.Runner.Run(ctx, executor.Command{Scope: executor.ScopeOf(r), Op: "blkid", Path: tool, Trusted: true, Unrecorded: true,
		Args: ondisk.BlkidArgs("/dev/" + d.kernel), Timeout: 10 * time.Second})
	probe, err := ondisk.ParseBlkid(out.Output, out.Exit, out.Err)
	return err == nil && typeFamilies[probe.Type] != ""
}
