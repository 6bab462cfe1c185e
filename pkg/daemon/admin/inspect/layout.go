package inspect

import (
	"context"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/lvm"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// mountTable returns the way to the mount table on a system where that takes a command, or nil.
func (ins *Inspection) mountTable() func(context.Context) ([]verify.Mount, error) {
	x, ok := ins.needs.Executors[executor.KindVolumeGroup].(executor.LayoutReader)
	if !ok {
		return nil
	}
	return func(ctx context.Context) (out []verify.Mount, err error) {
		table, err := x.MountTable(ctx)
		for _, m := range table {
			out = append(out, verify.Mount{Source: m.Device, Point: m.Point, Type: m.Type})
		}
		return out, err
	}
}

// inspectGuards begins to look for file systems without a mount guard in the volume groups that this node holds. The
// function that it returns adds them to the facts.
func (ins *Inspection) inspectGuards(ctx context.Context, d *cluster.Definition) func(*verify.Facts) {
	x, ok := ins.needs.Executors[executor.KindVolumeGroup].(executor.LayoutReader)
	if !ok {
		return func(*verify.Facts) {}
	}
	unguarded, done := map[string][]string{}, make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(ctx, resourcesLimit)
		defer cancel()
		for i := range d.ResourceGroups {
			g := &d.ResourceGroups[i]
			if !ins.View().Instance(g.Name, ins.Name()).Held {
				continue
			}
			list, _ := resources.VolumeGroupsOf(d, g) // the definition gets its own finding
			for _, r := range list {
				points, err := x.Unguarded(ctx, r)
				if err != nil {
					done <- err
					return
				}
				if len(points) > 0 {
					unguarded[r.Name] = points
				}
			}
		}
		done <- nil
	}()
	return func(f *verify.Facts) {
		if err := <-done; err != nil {
			f.Missed = orMap(f.Missed)
			f.Missed["mount guards"] = err.Error()
		}
		f.Unguarded = unguarded
	}
}

// inspectVolumes begins to look into the volume groups that are online here. The function that it returns adds the doubts
// to the facts. A look that fails adds none, because other checks report such a volume group.
func (ins *Inspection) inspectVolumes(ctx context.Context, d *cluster.Definition) func(*verify.Facts) {
	lister, lists := ins.needs.Executors[executor.KindVolumeGroup].(executor.UnmountedLister)
	reader, reads := ins.needs.Executors[executor.KindVolumeGroup].(executor.RiskReader)
	spreader, spreads := ins.needs.Executors[executor.KindVolumeGroup].(executor.SpreadReader)
	found, copies, unread := map[string]verify.VolumeDoubts{}, map[string]lvm.Spread{}, error(nil)
	var looks sync.WaitGroup
	looks.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, resourcesLimit)
		defer cancel()
		for i := range d.ResourceGroups {
			g := &d.ResourceGroups[i]
			if own := ins.View().Instance(g.Name, ins.Name()); !own.Held || own.State != state.Online || len(own.Changes) > 0 {
				continue
			}
			list, _ := resources.VolumeGroupsOf(d, g)
			for _, r := range list {
				var v verify.VolumeDoubts
				if lists && !g.AllFileSystems {
					v.Unmounted, _ = lister.Unmounted(ctx, r)
				}
				if reads {
					v.Inconsistent, v.Encrypted, _ = reader.Risks(ctx, r)
				}
				if len(v.Unmounted)+len(v.Inconsistent) > 0 || v.Encrypted {
					found[r.Name] = v
				}
				if !spreads || len(d.Sites) == 0 {
					continue
				}
				if s, err := spreader.Spread(ctx, r); err != nil {
					unread = err
				} else {
					copies[r.Name] = s
				}
			}
		}
	})
	return func(f *verify.Facts) {
		looks.Wait()
		if f.Volumes, f.Spreads = found, copies; unread != nil {
			f.Missed = orMap(f.Missed)
			f.Missed["mirror pools"] = unread.Error()
		}
	}
}
