package resources

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
)

// settleStrays deals with the instances of a group's applications that run here before its start. One that runs without
// the group's disks is ended, and any other is adopted. It comes before the addresses, which would bring the clients.
func (wk *Worker) settleStrays(ctx context.Context, t Target) error {
	if t.Definition == nil {
		return nil
	}
	diskless := sync.OnceValue(func() bool { return wk.lacksDisks(ctx, t) })
	for _, r := range t.Resources {
		if err := wk.settleStray(ctx, t, r, diskless); err != nil {
			return fmt.Errorf("application %s cannot start beside another instance: %w", r.Name, err)
		}
	}
	return nil
}

func (wk *Worker) settleStray(ctx context.Context, t Target, r executor.Resource, diskless func() bool) error {
	x, ok := wk.seekerOf(r)
	if !ok {
		return nil
	}
	defer wk.awaitEnding(r)()
	clues := wk.cluesOf(ctx, t.Definition, r)
	switch found := x.Seek(r, clues); {
	case len(found) == 0:
	case !diskless():
		return x.Adopt(ctx, r, clues, executor.Alike)
	case len(rivals(found)) > 0 && !executor.HandedOverNow(ctx, r):
		if err := x.End(ctx, r, rivals(found), "without its disks; what they have written stays on the node's own disk"); err != nil {
			return err
		}
	}
	// With the same command line, the use of a bare mount point is proof enough.
	evictor, ok := x.(executor.Evictor)
	if !ok || wk.Proofs == nil || !slices.ContainsFunc(t.Resources, isMounted) {
		return nil
	}
	programs := executor.LinesOf(x.Likenesses(r))
	for _, m := range t.Definition.MonitorsOf(r.App) {
		proof := wk.Proofs.Of(monitor.Subject{App: r.App.Name, Monitor: m.Name})
		programs = slices.Concat(programs, proof.Programs, proof.Presumed)
	}
	return evictor.Evict(ctx, r, programs, sync.OnceValue(func() []string { return wk.bareMountPoints(ctx, t) }))
}

// lacksDisks reports whether the group has storage, and none of it is seen here. An active volume group is no data yet
// if the group has file systems.
func (wk *Worker) lacksDisks(ctx context.Context, t Target) bool {
	mounts, lacks := slices.ContainsFunc(t.Resources, isMounted), false
	for _, r := range t.Resources {
		if isMounted(r) || !mounts && (r.VolumeGroup != nil || r.Disk != nil || r.Mirror != nil) {
			if is, _ := wk.Probe(ctx, r); is != executor.Stopped {
				return false
			}
			lacks = true
		}
	}
	return lacks
}

// releaseAboveBare stops what runs above a file system that is not mounted, before a start takes over a group that ran
// here. Such an application knows only the node's own files, and would mix them with the disk's.
func (wk *Worker) releaseAboveBare(ctx context.Context, t Target) error {
	stages := t.Stages()
	first := slices.IndexFunc(stages, func(stage []executor.Resource) bool {
		return slices.ContainsFunc(stage, func(r executor.Resource) bool { return wk.isBare(ctx, r) })
	})
	if first < 0 {
		return nil
	}
	t.Leftovers, t.Resources = nil, slices.DeleteFunc(slices.Concat(stages[first+1:]...), func(r executor.Resource) bool {
		is, _ := wk.Probe(ctx, r)
		return is != executor.Running && is != executor.Degraded
	})
	return wk.ReleaseStages(context.WithoutCancel(ctx), t, &Done{})
}

// isBare reports whether a file system is seen unmounted. One that a change has yet to add does not count.
func (wk *Worker) isBare(ctx context.Context, r executor.Resource) bool {
	if !isMounted(r) || Changing(new(wk.View().Instance(r.Group, wk.Name())), r) {
		return false
	}
	is, _ := wk.Probe(ctx, r)
	return is == executor.Stopped
}

// Changing reports whether a change of the definition has yet to reach a resource of the instance.
func Changing(i *state.Instance, r executor.Resource) bool {
	return slices.ContainsFunc(i.Changes, func(c state.Change) bool { return c.Thing == Key(r) })
}

func isMounted(r executor.Resource) bool { return r.FileSystem != nil || r.All != nil }

// bareMountPoints returns none unless all of the group's file systems are seen unmounted. What runs beside one that is
// mounted may be the rightful server, which the start adopts.
func (wk *Worker) bareMountPoints(ctx context.Context, t Target) (points []string) {
	for _, r := range t.Resources {
		if !isMounted(r) {
			continue
		}
		if is, _ := wk.Probe(ctx, r); is != executor.Stopped {
			return nil
		}
		points = append(points, wk.plannedMounts(ctx, r)...)
	}
	return points
}

func (wk *Worker) plannedMounts(ctx context.Context, r executor.Resource) []string {
	if x, ok := wk.needs.Executors[r.Kind].(executor.MountPlanner); ok {
		return x.PlannedMounts(ctx, r)
	}
	if r.FileSystem != nil {
		return []string{r.FileSystem.MountPoint}
	}
	return nil
}

// writtenBeneath finds a mount point that was written to since somebody unmounted it under a held group. Older files
// are usually the copy from before the cluster. A daemon that has not mounted it takes any file for new.
func (wk *Worker) writtenBeneath(ctx context.Context, t Target) (point, changed string) {
	stored, _ := wk.mounted.Load(t.Group)
	since, _ := stored.(time.Time)
	for _, r := range t.Resources {
		if !wk.View().Instance(t.Group, wk.Name()).Held || !wk.isBare(ctx, r) {
			continue
		}
		for _, point := range wk.plannedMounts(ctx, r) {
			if changed := executor.ChangedIn(point, since); changed != "" {
				return point, changed
			}
		}
	}
	return "", ""
}
