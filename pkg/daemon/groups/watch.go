package groups

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// watch monitors one group's applications and volume groups on this node. It is accessed only from the loop goroutine.
type watch struct {
	Generation uint64
	suspended  bool   // by the operator: nothing is watched, so that nothing is touched
	Failed     string // why it failed, once restarts are used up and the action is fallover
	awaited    bool   // an application that is watched has not passed all its monitors since its start
	apps       map[string]AppStatus
	posts      map[string]*post // by the key of the resource
	ending     []watcher        // told to stop, but possibly still running
}

// A post is the watcher of one resource, with the part of the definition that it uses.
type post struct {
	watcher
	resource executor.Resource
	monitors []cluster.ApplicationMonitor
}

func (p *post) goesBy(r executor.Resource, monitors []cluster.ApplicationMonitor) bool {
	return reflect.DeepEqual(p.resource, r) && reflect.DeepEqual(p.monitors, monitors)
}

// A watcher monitors one part of the group until it is stopped.
type watcher interface{ Stop() }

// appEvent is a monitor's event, on its way to the loop.
type appEvent struct {
	group      string
	generation uint64
	event      monitor.Event
}

// beginWatch starts the monitors of a group that was started or adopted here.
func (gs *Groups) beginWatch(view *state.State, group string, generation uint64, running bool) {
	g := gs.Get(group)
	if g.Watch != nil && g.Watch.Generation == generation {
		return
	}
	gs.endWatch(g)
	g.Watch = &watch{Generation: generation, suspended: suspended(view, group), apps: map[string]AppStatus{}, posts: map[string]*post{}}
	gs.fitWatch(view, group, func(executor.Resource) bool { return !running })
	if running {
		// Nobody heard of an unmount while the daemon was away or the group was suspended, and the next full scan is late.
		gs.Losses.LookAgain(executor.KindFileSystem, executor.KindAllFileSystems)
	}
}

// fitWatch brings a group's watchers into line with the definition. A watcher whose resource and monitors are unchanged
// keeps running, with its restart count and any restart in progress. started reports which resources have just been
// started.
func (gs *Groups) fitWatch(view *state.State, group string, started func(executor.Resource) bool) {
	g := gs.Get(group)
	w := g.Watch
	t, err := gs.needs.Worker.Target(view.Definition, group, w.Generation)
	if err != nil {
		gs.Log().Error("cannot start the monitors of a group", "group", group, "error", err)
		return
	}
	old, before := w.posts, w.apps
	w.posts, w.apps = map[string]*post{}, map[string]AppStatus{}
	for _, r := range t.Resources {
		if r.App == nil && r.VolumeGroup == nil || gs.Changes.awaited(view, group, r) {
			continue
		}
		key, p := resources.Key(r), &post{resource: r}
		if r.App != nil {
			p.monitors = view.Definition.MonitorsOf(r.App)
			trouble := g.Apps[r.Name]
			g.memoryOf(key).Expect(p.monitors, !started(r) && (trouble == nil || trouble.Deserted))
		}
		switch {
		case r.App != nil && len(p.monitors) == 0:
			// No monitor is left that could take its verdict back, and a wrong verdict is a reason to delete one.
			if _, watched := before[r.Name]; watched && g.Apps[r.Name] != nil && (g.Apps[r.Name].Is == state.TroubleFailed || g.Apps[r.Name].Deserted) {
				delete(g.Apps, r.Name)
			}
		case r.App != nil && (w.suspended || r.App.MonitorsSuspended):
			w.apps[r.Name] = AppStatus{Group: group, State: api.AppSuspended}
			g.memoryOf(key).LookAway()
		case w.suspended:
		case old[key] != nil && old[key].goesBy(r, p.monitors):
			w.posts[key] = old[key]
			delete(old, key)
			if r.App != nil {
				w.apps[r.Name] = before[r.Name]
			}
		case r.App != nil:
			w.apps[r.Name] = AppStatus{Group: group, State: api.AppMonitored}
			p.watcher, w.posts[key] = gs.watchApplication(view, g, p, !started(r)), p
		default:
			if x := gs.watchVolumeGroup(r, w.Generation); x != nil {
				p.watcher, w.posts[key] = x, p
			}
		}
	}
	for _, p := range old {
		w.ending = append(w.ending, p.watcher)
		gs.Go(func(context.Context) { p.Stop() })
	}
	g.noteAwaited()
}

// noteAwaited brings watch.awaited up to date. A fault sets it too. Faults reach the log in commands of their own, and
// in no order of those may the group seem to serve.
func (g *Group) noteAwaited() {
	w := g.Watch
	if w == nil {
		return
	}
	w.awaited = false
	for key, p := range w.posts {
		t := g.Apps[p.resource.Name]
		if p.resource.App != nil && (t != nil && t.Is != state.TroubleUnwatched || g.memoryOf(key).Awaited()) {
			w.awaited = true
		}
	}
}

func nothingStarted(executor.Resource) bool { return false }

// awaitState holds a restart back while this node learns nothing new. A primary would not see its standbys follow, and
// would leave their copies behind just before they are needed.
func (gs *Groups) awaitState(ctx context.Context) {
	for gs.needs.StateStalls != nil && gs.needs.StateStalls() {
		if sleep.For(ctx, 100*time.Millisecond) != nil {
			return
		}
	}
}

func (gs *Groups) watchApplication(view *state.State, g *Group, p *post, running bool) watcher {
	w, r, key := g.Watch, p.resource, resources.Key(p.resource)
	c := g.suspicious(gs.needs.Worker.MonitorConfig(view.Definition, r, w.Generation, running))
	c.Memory = g.memoryOf(key)
	c.AwaitStorage = func(ctx context.Context) {
		gs.needs.Worker.AwaitDisks(ctx, r.Group)
		gs.Losses.awaitMounts(ctx, r)
		gs.awaitState(ctx)
	}
	c.Report = func(e monitor.Event) {
		gs.OnLoop(func() {
			if g.Watch == w && w.posts[key] == p { // otherwise it has been replaced since
				gs.gotAppEvent(appEvent{group: r.Group, generation: w.Generation, event: e})
			}
		})
	}
	c.Judged = func() { gs.OnLoop(g.noteAwaited) }
	return monitor.Watch(gs.Context(), c)
}

func (g *Group) memoryOf(key string) *monitor.Memory {
	if g.memories == nil {
		g.memories = map[string]*monitor.Memory{}
	}
	if g.memories[key] == nil {
		g.memories[key] = &monitor.Memory{}
	}
	return g.memories[key]
}

// takeWatchers ends the group's watch and returns its watchers. A job that stops resources stops these first, so that
// it cannot race with a restart by a monitor.
func (g *Group) takeWatchers() []watcher {
	w := g.Watch
	g.Watch = nil
	return w.take(func(string) bool { return true })
}

// take returns the watchers of the wanted resource keys, and those that may still be stopping. A nil watch has none.
func (w *watch) take(wanted func(key string) bool) []watcher {
	if w == nil {
		return nil
	}
	out := w.ending
	w.ending = nil
	for key, p := range w.posts {
		if wanted(key) {
			out = append(out, p.watcher)
			delete(w.posts, key)
		}
	}
	return out
}

// ReconcileWatches stops the monitors of groups that the operator has suspended. It restarts them once a group is resumed
// and the node has probed whatever the operator started meanwhile (ReconcileHandovers). It also shows what the
// watchers of volume groups have found, and which resources cannot be checked.
func (gs *Groups) ReconcileWatches(view *state.State) {
	gs.Concerns.Raise(unansweredSource, gs.Losses.unanswered.concerns(gs.Name()))
	gs.Concerns.Raise(doubtsSource, gs.doubts())
	gs.raiseUnconfirmed(view)
	gs.Concerns.Raise("outages", gs.outages(view))
	gs.Concerns.Raise("slow-starts", gs.needs.Worker.SlowStarts(view))
	for source, list := range gs.vgConcerns.lists(view) {
		gs.Concerns.Raise(source, list)
	}
	for name, g := range gs.all {
		if g.Watch == nil || g.Watch.suspended == suspended(view, name) || g.Watch.suspended && (g.Known.Suspended || g.Known.Resumed) {
			continue
		}
		generation := g.Watch.Generation
		gs.endWatch(g)
		gs.beginWatch(view, name, generation, true)
		gs.Shared.StatusChanged()
	}
}

func suspended(view *state.State, group string) bool {
	g := view.Groups[group]
	return g != nil && g.Suspended
}

// gotAppEvent records a monitor's event in the history and, if the restarts are used up, in the log as a failure.
func (gs *Groups) gotAppEvent(e appEvent) {
	g := gs.Get(e.group)
	w := g.Watch
	if w == nil || w.Generation != e.generation || w.suspended {
		return
	}
	gs.Shared.StatusChanged()
	s := w.apps[e.event.App]
	if e.event.Kind == monitor.Lapsed {
		s.Group, s.FailedAt, s.WellAt = e.group, e.event.FailedAt, time.Now()
		w.apps[e.event.App] = s
		return
	}
	g.Heard(e.event)
	g.noteAwaited()
	if s.State != api.AppFailed { // an outage begins with its first failure
		s.FailedAt, s.WellAt = e.event.FailedAt, time.Time{}
	}
	s.Group, s.Reason = e.group, e.event.Detail
	note := ""
	switch e.event.Kind {
	case monitor.Recovered:
		s.State, note = api.AppMonitored, "server_restart_complete"
	case monitor.Restarting:
		s.State, note = api.AppFailed, "server_restart"
		s.Restarts++
	case monitor.Failed:
		s.State, note = api.AppFailed, "server_down"
		if e.event.Action == monitor.ActionFallover {
			w.Failed, note = e.event.Detail, "" // the report creates the event
		}
	case monitor.Died, monitor.Hung, monitor.Unhealthy:
		s.State = api.AppFailed
	case monitor.Blind:
		s.State = api.AppMonFailed
	}
	w.apps[e.event.App] = s
	gs.Log().Info("monitor", "group", e.group, "application", e.event.App, "monitor", e.event.Monitor, "kind", e.event.Kind, "detail", e.event.Detail)
	if note != "" {
		gs.Submit(&state.Command{Note: &state.Note{Event: note, Node: gs.Name(), Group: e.group,
			Sentence: fmt.Sprintf("application %s: %s", e.event.App, e.event.Detail)}})
	}
}

// endWatch stops the monitors in another goroutine, because a restart in progress must be ended first.
func (gs *Groups) endWatch(g *Group) {
	for _, watcher := range g.takeWatchers() {
		gs.Go(func(context.Context) { watcher.Stop() })
	}
}

// Fill adds the status of each of the group's applications to out.
func (w *watch) Fill(out map[string]AppStatus) {
	maps.Copy(out, w.apps)
}

// AppStatus is an application's status according to its monitors.
type AppStatus struct {
	Group, State, Reason string
	Restarts             int
	FailedAt             time.Time // see monitor.Event
	WellAt               time.Time // when that failure ended by itself, before it counted
}
