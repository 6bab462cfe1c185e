package groups

import (
	"context"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// checkMountGuard is the check whose waiver leaves a volume group's mount guards as they are.
const checkMountGuard = "V0416"

// guardMounts makes the system refuse another node's mount of the volume group's file systems. It runs after the start,
// so that no takeover waits for it. A verification reports the guards that it could not set.
func (gs *Groups) guardMounts(ctx context.Context, r executor.Resource) {
	x, ok := gs.needs.Executors[r.Kind].(executor.MountGuard)
	d := gs.View().Definition
	if g := d.Group(r.Group); !ok || g == nil || g.Concurrent() || d.Waived(checkMountGuard, gs.Name(), "volume_group "+r.Name, gs.Wall()) {
		return
	}
	ctx, cancel := iostall.WithTimeout(ctx, vgLookLimit)
	defer cancel()
	if points, err := x.GuardMounts(ctx, r); err != nil {
		gs.Log().Warn("cannot switch the mount guard on", "volume_group", r.Name, "cause", err.Error())
	} else if len(points) > 0 {
		gs.Log().Info("switched the mount guard on", "volume_group", r.Name, "mount_points", strings.Join(points, " "))
	}
}
