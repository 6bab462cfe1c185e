package resources

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A full file system moves with its group, so no takeover helps, and the application's own message seldom names it.

const (
	fullSource = "full"
	fullEvery  = 5 * time.Second
	// measureLimit is how long a file system may delay the others, or the clean-up after a failed start.
	measureLimit = time.Second
)

// A shortage is a nearly full file system.
type shortage struct {
	class, name  string // of its resource, in clmgr's terms
	point, lacks string
}

// shortages holds the latest findings, which outlast a failed group's mounts. It is safe for concurrent use.
type shortages struct {
	measure func(point string) (usage, error)
	pending sync.Map // the mount points whose measurement has not returned

	mu     sync.Mutex
	groups map[string][]shortage
}

func (s *shortages) of(group string) []shortage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.groups[group]
}

func (s *shortages) set(group string, list []shortage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.groups == nil {
		s.groups = map[string][]shortage{}
	}
	if s.groups[group] = list; len(list) == 0 {
		delete(s.groups, group)
	}
}

func (s *shortages) names() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.groups))
}

// lacks measures one file system. Without an answer, the previous one stands. A call that hangs is not repeated.
func (s *shortages) lacks(point, before string) string {
	if _, hangs := s.pending.LoadOrStore(point, true); hangs {
		return before
	}
	answer := make(chan string, 1)
	go func() {
		lacks := before
		if u, err := s.measure(point); err == nil {
			lacks = u.lacks(before)
		}
		s.pending.Delete(point)
		answer <- lacks
	}()
	select {
	case lacks := <-answer:
		return lacks
	case <-time.After(measureLimit):
		return before
	}
}

// WatchRoom reports the nearly full file systems of this node's groups, until the context is done.
func (wk *Worker) WatchRoom(ctx context.Context) {
	for sleep.For(ctx, fullEvery) == nil {
		for _, group := range wk.View().GroupNames() {
			// The newest view, so that no measurement begins during a release.
			if view := wk.View(); view.Instance(group, wk.Name()).State == state.Online {
				t, _ := wk.Target(view.Definition, group, 0) // verify reports a definition that does not fit this node
				wk.measureGroup(t)
			}
		}
		wk.Concerns.Raise(fullSource, wk.fullConcerns(wk.View()))
	}
}

// measureGroup finds and records the shortages of the group's file systems that are mounted here.
func (wk *Worker) measureGroup(t Target) (found []shortage) {
	before := map[string]string{}
	for _, s := range wk.full.of(t.Group) {
		before[s.point] = s.lacks
	}
	for _, r := range t.Resources {
		class := executor.KindFileSystem
		if r.All != nil {
			class = executor.KindVolumeGroup
		}
		for _, point := range wk.localMounts(r) {
			if lacks := wk.full.lacks(point, before[point]); lacks != "" {
				found = append(found, shortage{string(class), r.Name, point, lacks})
			}
		}
	}
	wk.full.set(t.Group, found)
	return found
}

// localMounts lists a resource's mount points. A server's file system is left out, because a query would hang with
// the server, and keep the mount busy.
func (wk *Worker) localMounts(r executor.Resource) []string {
	switch x := wk.needs.Executors[r.Kind].(type) {
	case executor.Mounter:
		return x.MountPoints(r)
	case executor.MountRecaller:
		return x.RecallMounts(r)
	}
	if r.FileSystem == nil || FromServer(r.FileSystem) {
		return nil
	}
	return []string{r.FileSystem.MountPoint}
}

// FromServer reports whether the file system comes from a server, so that several nodes may mount it.
func FromServer(f *cluster.FileSystem) bool {
	return !strings.HasPrefix(f.Device, "/") && !strings.Contains(f.Device, "=") || strings.HasPrefix(f.Device, "//")
}

// nameFull adds the group's nearly full file systems to the reason why its start has failed. Call it before they are
// unmounted.
func (wk *Worker) nameFull(t Target, why string) string {
	found := slices.DeleteFunc(slices.Clone(wk.measureGroup(t)), func(s shortage) bool { return wk.accepted(t.Definition, s) })
	if len(found) == 0 {
		return why
	}
	return sayShortages(found) + "; " + why // first and short, because long reasons lose their middle
}

func sayShortages(list []shortage) string {
	var parts []string
	for _, s := range list {
		parts = append(parts, s.point+" has almost no free "+s.lacks)
	}
	return strings.Join(parts, ", and ")
}

// fullConcerns returns one concern for each resource with a shortage that nobody has accepted. It forgets the groups
// that have left this node, unless they have failed and run nowhere.
func (wk *Worker) fullConcerns(view *state.State) (list []concern.Concern) {
	for _, group := range wk.full.names() {
		here, g := view.Instance(group, wk.Name()), view.Group(group)
		if g == nil || view.Definition.Group(group) == nil || here.State == state.Unmanaged || !here.Held && !failedEverywhere(g) {
			wk.full.set(group, nil)
			continue
		}
		for left := wk.full.of(group); len(left) > 0; {
			first := left[0]
			n := slices.IndexFunc(left, func(s shortage) bool { return s.class != first.class || s.name != first.name })
			if n < 0 {
				n = len(left)
			}
			c := problem.FileSystemFull.About(first.name).OfClass(first.class).In(group).On(wk.Name()).With("class", first.class).
				With("shortage", sayShortages(left[:n]))
			if apps := view.Definition.Group(group).Applications; here.State != state.Online && here.State != state.Releasing {
				c = c.OfKind(problem.FullAndFailed).With("applications", strings.Join(apps, ","))
			}
			if left = left[n:]; !wk.accepted(view.Definition, first) {
				list = append(list, concern.Of(c))
			}
		}
	}
	return list
}

// failedEverywhere reports whether a wanted group has failed, and has not come online since.
func failedEverywhere(g *state.Group) bool {
	_, held := g.Holder()
	failed := len(g.Tried) > 0 || g.Phase == state.PhaseError || g.Retry != nil
	return failed && !g.Offline && (held == nil || held.State != state.Online)
}

// accepted reports whether a waiver covers the shortage, as for a database that fills its disk by design.
func (wk *Worker) accepted(d *cluster.Definition, s shortage) bool {
	return d.Waived(problem.CheckFileSystemRoom, wk.Name(), s.class+" "+s.name, wk.Wall())
}
