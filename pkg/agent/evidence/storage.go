package evidence

import (
	"context"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/resources"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/executor/linux/mtab"
	"github.com/holdfast-ha/holdfast/pkg/footprint"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

const storageEvery = 15 * time.Second

// stored is what the look at a group's storage adds to its description.
type stored struct {
	looked         time.Time
	outside, named []string
	recovers       bool
}

// storageRound has a goroutine of its own, so that a slow disk does not delay the look at the ports.
func (e *Evidence) storageRound(ctx context.Context, view *state.State) (pause time.Duration, waits bool) {
	pause = storageEvery
	has := map[string]bool{}
	mounts := sync.OnceValues(func() ([]mtab.Mount, error) { return e.readMounts(ctx) })
	look := sync.OnceValue(func() *footprint.Look { return e.look(ctx, view.Definition) })
	for i := range view.Definition.ResourceGroups {
		g := &view.Definition.ResourceGroups[i]
		if !view.Instance(g.Name, e.Name()).Held {
			e.acceptance.setStarts(g.Name, nil)
		}
		if len(g.Applications)+len(g.FileSystems)+len(g.VolumeGroups) == 0 || !atRest(view, g.Name, e.Name()) {
			has[g.Name] = e.keepKnown(ctx, look, view, g.Name)
			continue
		}
		e.holder.mu.Lock()
		h := e.holder.groups[g.Name]
		var uses *footprint.Group
		var looked time.Time
		var recovers bool
		if h != nil && h.generation == view.Instance(g.Name, e.Name()).Generation {
			uses, looked, recovers = h.uses, h.stored.looked, h.stored.recovers
		}
		e.holder.mu.Unlock()
		broken := append(brokenScripts(ctx, look, view.Definition, g.Name), gonePrograms(look, view.Definition, g.Name, launched(uses))...)
		switch {
		case uses == nil: // the holder's goroutine has yet to find out
			pause, waits, has[g.Name] = time.Second, true, e.keepKnown(ctx, look, view, g.Name)
		case !uses.Storage:
		case e.needs.Processes == nil || !slices.ContainsFunc(uses.Applications, func(a footprint.Application) bool { return !a.Everywhere }):
			own := footprint.Group{Applications: uses.Applications, MountPoints: e.mountPoints(view.Definition, g)}
			if has[g.Name] = len(own.MountPoints) > 0; has[g.Name] {
				e.lookAtMounts(ctx, view, g.Name, h, own, mounts, broken)
			}
		case time.Since(looked) < storageEvery/3:
			has[g.Name] = true
		default:
			has[g.Name] = true
			// An open file must be seen twice. Until then, the earlier daemon's concern stands.
			if e.lookAtStorage(ctx, view, g, h, *uses, mounts, broken); looked.IsZero() && len(h.sightings) > 0 {
				pause, waits = min(pause, storageEvery/3), true
			}
			recovers = h.stored.recovers // only this goroutine changes it
		}
		if recovers { // both the outage and its end are to be shown soon
			pause = min(pause, storageEvery/3)
		}
		if !has[g.Name] && len(broken) > 0 {
			has[g.Name] = true
			e.set(key{api.FactStorage, g.Name}, fact{holder: e.Name(), text: "was checked for faults in its scripts", findings: broken})
		}
	}
	e.keepOnly(api.FactStorage, func(group string) bool { return has[group] })
	return pause, waits
}

func (e *Evidence) lookAtStorage(ctx context.Context, view *state.State, g *cluster.ResourceGroup, h *holding, uses footprint.Group,
	mounts mountTable, broken []finding) {
	d := view.Definition
	uses.Applications, uses.MountPoints = slices.Clone(uses.Applications), e.mountPoints(d, g)
	e.readProcesses(uses.Applications)
	if known, _ := e.knownLosses(g.Name); len(known) > 0 { // a sample of the processes cannot show that a loss is mended
		e.addDeleted(uses.Applications)
	}
	site, touched := e.site(ctx, d), []string{g.Name}
	var unrelated []string
	for i := range d.ResourceGroups {
		other := &d.ResourceGroups[i]
		if other == g || !view.Instance(other.Name, e.Name()).Held {
			continue
		}
		points := e.mountPoints(d, other)
		if site.Shared = append(site.Shared, points...); len(points) > 0 && !other.Concurrent() && !tied(d, g.Name) && atRest(view, other.Name, e.Name()) {
			unrelated, touched = append(unrelated, points...), append(touched, other.Name)
		}
	}
	checked, resting := view, true
	stillAtRest := func() bool {
		if now := e.View(); now != checked && resting {
			checked, resting = now, !slices.ContainsFunc(touched, func(group string) bool {
				return !atRest(now, group, e.Name()) || now.Instance(group, e.Name()).Generation != view.Instance(group, e.Name()).Generation
			})
		}
		return resting && ctx.Err() == nil
	}
	if h.sightings == nil {
		h.sightings = footprint.Sightings{}
	}
	look := e.needs.Machine.Storage(site, uses, unrelated, stillAtRest)
	f, now := fact{holder: e.Name(), text: "was checked for data outside its disks, and for changes on them"}, stored{looked: time.Now()}
	for _, diff := range look.Outside(h.sightings) {
		f.findings = append(f.findings, finding{kind: cause.DataOutside, subject: diff.Subject, fault: diff.Fault})
	}
	e.addForeignMounts(&f, view, look, mounts)
	for _, x := range f.findings {
		if !x.waived(d, e.Name(), e.Wall()) {
			now.outside = append(now.outside, x.subject)
		}
	}
	for _, diff := range look.UnflushedCommits() {
		kind := cause.CommitsUnflushed
		if filepath.Base(diff.Subject) == footprint.AlteredSettings {
			kind = cause.CommitsUnflushedByAlter
		} else if look.HasRedis() {
			kind = cause.CommitsUnflushedByRedis
		}
		f.findings = append(f.findings, finding{kind: kind, subject: diff.Subject, fault: diff.Fault})
	}
	for _, diff := range look.Recovering() {
		f.findings = append(f.findings, finding{kind: cause.RejectsClients, subject: diff.Subject, fault: diff.Fault, patience: certainAfter})
		now.recovers = true
	}
	f.unchecked = append(f.unchecked, look.Untried()...)
	if old := e.lastingRun(g.Name); old != nil {
		h.deletions = old.run.deletions
	}
	f.findings = append(f.findings, losses(look, &h.deletions)...)
	f.run = runOf(uses.Applications, h.deletions)
	changed, starts := look.ChangedRights(ctx, e.acceptance.starts(g.Name))
	named, lacking := look.Settings()
	for _, diff := range slices.Concat(changed, lacking, look.HugePages()) {
		f.findings = append(f.findings, finding{kind: cause.StartInDoubt, subject: diff.Subject, fault: diff.Fault, patience: certainAfter})
	}
	f.findings = append(f.findings, broken...)
	if now.named = named; !stillAtRest() { // it has seen only a part
		return
	}
	e.acceptance.setStarts(g.Name, starts)
	e.holder.mu.Lock()
	h.stored = now
	e.holder.mu.Unlock()
	e.set(key{api.FactStorage, g.Name}, f)
}

// readProcesses notes what the processes of the applications that move with their group use now.
func (e *Evidence) readProcesses(apps []footprint.Application) {
	for i := range apps {
		if a := &apps[i]; a.Processes != nil && !a.Everywhere {
			a.Running = e.needs.Processes.Inspect(a.Processes())
		}
	}
}

// tied reports whether a dependency may keep a group with the disks of another.
func tied(d *cluster.Definition, group string) bool {
	return slices.ContainsFunc(d.Dependencies, func(x cluster.Dependency) bool { return slices.Contains(x.Groups(), group) })
}

// mountPoints returns those of a group's file systems, as the table of mounts has them.
func (e *Evidence) mountPoints(d *cluster.Definition, g *cluster.ResourceGroup) (points []string) {
	list, _ := resources.Of(d, g, e.Name()) // it runs, so it resolves
	for _, r := range list {
		if x, ok := e.needs.Executors[r.Kind].(executor.Mounter); ok {
			points = append(points, x.MountPoints(r)...)
		} else if x, ok := e.needs.Executors[r.Kind].(executor.MountRecaller); ok {
			points = append(points, x.RecallMounts(r)...)
		} else if r.FileSystem != nil {
			points = append(points, executor.RealPath(r.FileSystem.MountPoint, func(string) bool { return false }))
		}
	}
	return points
}
