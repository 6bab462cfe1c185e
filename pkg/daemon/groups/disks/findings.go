package disks

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// findings are the result of one test of a group's disks. Each list names a disk once.
type findings struct {
	troubled []executor.DiskTest // the group cannot work with these
	untested []executor.DiskTest
	lame     []executor.DiskTest // they have lost paths
	silent   bool                // one of the troubled does not even return errors
	sound    bool                // all that a start would need has answered
}

// storage lists the group's resources that have a tester, those that create devices first. A mirrored disk is tested by
// its local disk, and a replicated database by the disks of this node's copy.
func (ds *Disks) storage(d *cluster.Definition, g *cluster.ResourceGroup) (out []executor.Resource) {
	add := func(r executor.Resource) {
		if _, ok := ds.needs.Executors[r.Kind].(executor.DiskTester); ok {
			r.Group = g.Name
			out = append(out, r)
		}
	}
	for _, name := range g.MirroredDisks {
		if m := d.MirroredDisk(name); m != nil {
			add(executor.Resource{Kind: executor.KindRawDisk, Name: name, Disk: &cluster.RawDisk{Name: name, Device: m.Disk}})
		}
	}
	for _, name := range g.VolumeGroups {
		if v := d.VolumeGroup(name); v != nil {
			add(executor.Resource{Kind: executor.KindVolumeGroup, Name: name, VolumeGroup: &executor.VolumeGroup{VolumeGroup: *v}})
		}
		if g.AllFileSystems {
			add(executor.Resource{Kind: executor.KindAllFileSystems, Name: name, All: &executor.AllFileSystems{VolumeGroup: name}, Definition: d})
		}
	}
	for _, name := range g.RawDisks {
		if disk := d.RawDisk(name); disk != nil {
			add(executor.Resource{Kind: executor.KindRawDisk, Name: name, Disk: disk})
		}
	}
	for _, name := range g.FileSystems {
		if f := d.FileSystem(name); f != nil {
			add(executor.Resource{Kind: executor.KindFileSystem, Name: name, FileSystem: f, Definition: d})
		}
	}
	for _, name := range g.Applications {
		if a := d.ApplicationController(name); a != nil && a.Promotable {
			add(executor.Resource{Kind: executor.KindPromotable, Name: name, App: a})
		}
	}
	return out
}

// test tests all disks of a group side by side.
func (ds *Disks) test(ctx context.Context, group string, limit time.Duration) findings {
	view := ds.View()
	if view.Definition == nil || view.Definition.Group(group) == nil {
		return findings{}
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	g := view.Definition.Group(group)
	list, use := ds.storage(view.Definition, g), ds.use(view, group)
	results := make([][]executor.DiskTest, len(list))
	var tests sync.WaitGroup
	for i, r := range list {
		tests.Go(func() { results[i] = ds.needs.Executors[r.Kind].(executor.DiskTester).TestDisks(ctx, r, use) })
	}
	tests.Wait()
	return sortOut(g, results)
}

// sortOut judges the results for a group's resources, in the order of storage.
func sortOut(g *cluster.ResourceGroup, results [][]executor.DiskTest) findings {
	// Volume groups and mirrored disks create the devices above them. They also have watchers of their own, which know
	// whether a disk with errors has a mirror.
	layered := len(g.VolumeGroups)+len(g.MirroredDisks) > 0
	f, answered := findings{sound: true}, false
	for _, disks := range results {
		allFail := !slices.ContainsFunc(disks, func(t executor.DiskTest) bool { return t.Answer != executor.DiskFails })
		for _, t := range disks {
			switch {
			case t.Answer == executor.DiskSilent, allFail && !layered:
				f.troubled, f.silent = addOnce(f.troubled, t), f.silent || t.Answer == executor.DiskSilent
			case t.Answer == executor.DiskUntested:
				f.untested = addOnce(f.untested, t)
			}
			if t.LostPaths > 0 && !slices.Contains(f.troubled, t) {
				f.lame = addOnce(f.lame, t)
			}
			f.sound = f.sound && (t.Answer == executor.DiskAnswers || t.Answer == executor.DiskAbsent && layered && answered)
			answered = answered || t.Answer == executor.DiskAnswers
		}
	}
	f.sound = f.sound && answered
	return f
}

func addOnce(list []executor.DiskTest, t executor.DiskTest) []executor.DiskTest {
	if slices.ContainsFunc(list, func(o executor.DiskTest) bool { return o.Disk == t.Disk }) {
		return list
	}
	return append(list, t)
}

// concerns puts the findings into words. The flags say which kinds have lasted long enough to be shown.
func (f findings) concerns(view *state.State, group, node string, troubled, untested bool) (list []concern.Concern) {
	add := func(kind *problem.Kind, disks []executor.DiskTest) {
		for _, t := range disks {
			list = append(list, concern.Of(kind.About(t.Disk).In(group).On(node).Because(t.Why).With("look", t.Look).
				WithNumber("lost", t.LostPaths).WithNumber("paths", t.Paths)))
		}
	}
	switch i := view.Instance(group, node); {
	case !troubled:
	case i.Held && i.State == state.Error:
		add(problem.DiskBlocksRelease, f.troubled)
	case i.Held && stays(view, group):
		add(problem.DiskSilentButStays, f.troubled)
	case i.Held:
		add(problem.DiskSilent, f.troubled)
	default:
		add(problem.DiskSilentOnStandby, f.troubled)
	}
	if untested {
		add(problem.DiskUntested, f.untested)
	}
	add(problem.DiskPathLost, f.lame)
	return list
}

// EndlessQueues names, for each group of a definition, the disks for which this node would wait for ever.
func (ds *Disks) EndlessQueues(ctx context.Context, d *cluster.Definition) map[string][]string {
	ctx, cancel := context.WithTimeout(ctx, testAgain)
	defer cancel()
	out := map[string][]string{}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		if !ds.concernsThisNode(d, g) {
			continue
		}
		for _, r := range ds.storage(d, g) {
			if x, ok := ds.needs.Executors[r.Kind].(executor.Queuer); ok && ctx.Err() == nil {
				if names := x.EndlessQueues(ctx, r); len(names) > 0 {
					out[g.Name] = slices.Compact(slices.Sorted(slices.Values(append(names, out[g.Name]...))))
				}
			}
		}
	}
	return out
}
