package evidence

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/checks/readiness"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

const (
	storageEvery, storageSoon = 15 * time.Second, 5 * time.Second
	// foreignAfter lets an administrator add a new file system to its group, and a probe see one of FILESYSTEM=ALL.
	foreignAfter = 25 * time.Second
)

// stored is what the look at a group's storage, and its assistants, add to its description.
type stored struct {
	looked         time.Time
	outside, named []string
	reports        map[string][]drift.Report // about the settings, by application
}

func (e *Evidence) owesFirstLook(group string) bool {
	e.holder.mu.Lock()
	defer e.holder.mu.Unlock()
	h := e.holder.groups[group]
	return h != nil && h.stored.looked.IsZero()
}

// storageRound looks at what the groups that run here have beside their ports: scripts, storage and assistants. It has a
// goroutine of its own, so that a slow disk does not delay the look at the ports.
func (e *Evidence) storageRound(ctx context.Context, view *state.State, due scope) (pause time.Duration, waits bool) {
	pause = storageEvery
	has, s := map[string]bool{}, e.sight(ctx, view.Definition)
	mounts := sync.OnceValues(func() ([]mtab.Mount, error) { return e.readMounts(ctx) })
	for i := range view.Definition.ResourceGroups {
		g := &view.Definition.ResourceGroups[i]
		if !due.has(g.Name) && !e.owesFirstLook(g.Name) && !e.unsettled(key{api.FactStorage, g.Name}, storageEvery) {
			has[g.Name] = true
			continue
		}
		if !view.Instance(g.Name, e.Name()).Held {
			e.acceptance.setStarts(g.Name, nil)
		}
		if len(g.Applications)+len(g.FileSystems)+len(g.VolumeGroups)+len(g.Conditions) == 0 || !atRest(view, g.Name, e.Name()) {
			has[g.Name] = s.keepKnown(view, g.Name)
			continue
		}
		e.holder.mu.Lock()
		h := e.holder.groups[g.Name]
		var uses *drift.Group
		var looked time.Time
		if h != nil && h.generation == view.Instance(g.Name, e.Name()).Generation {
			uses, looked = h.uses, h.stored.looked
		}
		e.holder.mu.Unlock()
		switch has[g.Name] = true; {
		case uses == nil: // the holder's goroutine has yet to find out
			pause, waits, has[g.Name] = time.Second, true, s.keepKnown(view, g.Name)
		case time.Since(looked) < storageSoon:
			pause = min(pause, storageSoon)
		default:
			has[g.Name] = s.lookAtGroup(view, g, h, *uses, mounts)
			// An open file must be seen twice. Until then, the earlier daemon's concern stands.
			if first := looked.IsZero() && h.memory.Open; first || e.unsettled(key{api.FactStorage, g.Name}, storageEvery) || h.recovers {
				pause, waits = min(pause, storageSoon), waits || first
			}
		}
	}
	e.keepOnly(api.FactStorage, func(group string) bool { return has[group] })
	return pause, waits
}

// readMounts returns the table of a system that has none in a file, or nil. That starts a program on AIX.
func (e *Evidence) readMounts(ctx context.Context) (table []mtab.Mount, err error) {
	x, ok := e.needs.Executors[executor.KindVolumeGroup].(executor.LayoutReader)
	if !ok {
		return nil, nil
	}
	entries, err := x.MountTable(ctx)
	for _, m := range entries {
		table = append(table, mtab.Mount{Source: m.Device, Point: m.Point, Type: m.Type, Options: phrase.If(m.ReadOnly, "ro")})
	}
	return table, err
}

// lookAtGroup reports whether the group has a fact.
func (s *sight) lookAtGroup(view *state.State, g *cluster.ResourceGroup, h *holding, uses drift.Group, mounts func() ([]mtab.Mount, error)) bool {
	d, k := view.Definition, key{api.FactStorage, g.Name}
	q, shared, touched := s.question(view, g, uses)
	own, done := s.while(func(now *state.State) bool {
		return !slices.ContainsFunc(touched, func(group string) bool {
			return !atRest(now, group, s.Name()) || now.Instance(group, s.Name()).Generation != view.Instance(group, s.Name()).Generation
		})
	})
	defer done()
	f, now := fact{holder: s.Name(), findings: own.scriptFaults(d, g.Name, launched(&uses))}, stored{looked: time.Now()}
	var a drift.Stored
	if old := s.lastingRun(g.Name); old != nil {
		h.memory.Deletions = old.run.memory.Deletions
	}
	if len(q.Group.MountPoints) > 0 || uses.Storage && s.needs.Processes != nil {
		site := s.site()
		site.Shared, site.Round = slices.Concat(site.Shared, shared), 0
		own.site = func() drift.Site { return site }
		a = own.lookAtStorage(&f, q, h, mounts)
	}
	for i := range a.Running[:min(len(a.Running), len(q.Group.Applications))] {
		q.Group.Applications[i].Running = a.Running[i]
	}
	h.forgetEnded(&q.Group)
	now.named, now.reports = a.Named, own.advise(&f, d, g, h, &q.Group, a.Changed)
	if own.err = cmp.Or(own.err, context.Cause(own.ctx)); own.failed(k) { // it has seen only a part
		return true
	}
	for _, x := range f.findings {
		if x.kind == problem.DataOutside && !x.waived(d, s.Name(), s.Wall()) {
			now.outside = append(now.outside, x.subject)
		}
	}
	h.memory, h.recovers = a.Memory, slices.ContainsFunc(f.findings, func(x finding) bool { return x.kind == problem.RejectsClients })
	f.run = runOf(q.Group.Applications, a.Memory)
	s.acceptance.setStarts(g.Name, a.Starts)
	s.holder.mu.Lock()
	h.stored = now
	s.holder.mu.Unlock()
	if f.text == "" && len(f.findings)+len(f.unchecked) == 0 {
		return false
	}
	f.text = cmp.Or(f.text, "was checked for faults in its scripts")
	s.set(k, f)
	return true
}

// question asks for a look at a group's storage. shared are the mount points of the other groups that run here, and touched
// the groups whose file systems the look may enter.
func (e *Evidence) question(view *state.State, g *cluster.ResourceGroup, uses drift.Group) (q drift.OnStorage, shared, touched []string) {
	d := view.Definition
	uses.Applications, uses.MountPoints = slices.Clone(uses.Applications), e.mountPoints(d, g)
	q, touched = drift.OnStorage{Group: uses, Managed: slices.Concat(readiness.MountedByApplications(d), uses.MountPoints), Starts: e.acceptance.starts(g.Name)}, []string{g.Name}
	for i := range d.ResourceGroups {
		other := &d.ResourceGroups[i]
		if other == g || !uses.Storage || !view.Instance(other.Name, e.Name()).Held {
			continue
		}
		points := e.mountPoints(d, other)
		if shared = append(shared, points...); len(points) > 0 && !other.Concurrent() && !tied(d, g.Name) && atRest(view, other.Name, e.Name()) {
			q.Unrelated, touched = append(q.Unrelated, points...), append(touched, other.Name)
		}
	}
	q.Managed = append(q.Managed, shared...)
	return q, shared, touched
}

func (s *sight) lookAtStorage(f *fact, q drift.OnStorage, h *holding, mounts func() ([]mtab.Mount, error)) drift.Stored {
	var err error
	patience := time.Duration(0)
	f.text, q.Memory = "was checked for data outside its disks, and for changes on them", h.memory
	if q.Mounts, err = mounts(); err != nil {
		f.text, f.unchecked = "", append(f.unchecked, "the mounts inside its file systems: "+err.Error())
		return drift.Stored{}
	}
	if s.needs.Processes == nil { // a probe may have yet to see a new file system of the group
		f.text, patience = "was checked for other disks inside its file systems, and for links to data outside them", storageEvery/2
		if len(q.Group.Applications) > 0 {
			f.unchecked = append(f.unchecked, "other data that it writes outside its file systems, which this system does not show")
		}
		for i := range q.Group.Applications {
			q.Group.Applications[i].Running.Began = h.since
		}
	}
	s.listProcesses(q.Group.Applications)
	known, _ := s.knownLosses(h.group)
	q.EveryProcess = len(known) > 0 // a sample cannot show that a loss is mended
	a := see(s, drift.Storage, q)
	f.add(problem.DataOutside, patience, a.Outside)
	f.add(problem.DataOutside, foreignAfter, a.Foreign)
	f.add(problem.StartLosesData, certainAfter, a.Deleted)
	f.add(problem.StartInDoubt, certainAfter, a.Rights)
	f.unchecked = append(f.unchecked, a.Unchecked...)
	return a
}

// listProcesses notes the processes of the applications that move with their group, so that the look reads them anew.
func (e *Evidence) listProcesses(apps []drift.Application) {
	for i := range apps {
		if a := &apps[i]; a.Processes != nil && !a.Everywhere && e.needs.Processes != nil {
			a.PIDs, a.Running = append([]int{}, a.Processes()...), drift.Running{}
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
