package resources

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// The log shows a suspended or unmanaged group as it was handed over. So that the status does not say that it runs
// after it was stopped, its node glances at the applications. No script or agent runs for that, because it could
// disturb the maintenance, and nothing acts on the result.

const (
	unwatchedSource = "unwatched"
	glanceEvery     = 5 * time.Second
)

// WatchUnwatched reports the applications that are gone from this node's suspended and unmanaged groups, until the
// context is done.
func (wk *Worker) WatchUnwatched(ctx context.Context) {
	var groups []string
	var due <-chan time.Time
	lived := map[executor.Scope]bool{}
	for again := true; ctx.Err() == nil; {
		news, view, began := wk.News(), wk.View(), time.Now()
		now := wk.unwatched(view)
		rest := min(9*time.Since(began), time.Second) // while hundreds of groups start, news never ends
		if again || !slices.Equal(now, groups) {
			groups, due = now, nil
			var list []concern.Concern
			list, lived = wk.glance(ctx, view, groups, lived)
			wk.Concerns.Raise(unwatchedSource, list)
			if len(groups) > 0 {
				due = time.After(glanceEvery)
			}
		}
		_ = sleep.For(ctx, rest)
		select {
		case <-ctx.Done():
		case <-news:
			again = false
		case <-due:
			again = true
		}
	}
}

// unwatched lists the groups that were left running here without their monitors.
func (wk *Worker) unwatched(view *state.State) []string {
	return slices.DeleteFunc(view.GroupNames(), func(group string) bool {
		i := view.Instance(group, wk.Name())
		return !i.Held || i.State != state.Unmanaged && (i.State != state.Online || !view.Group(group).Suspended)
	})
}

// glance looks at the groups' applications once. lived has those that were seen with processes that this node started.
func (wk *Worker) glance(ctx context.Context, view *state.State, groups []string, lived map[executor.Scope]bool) (
	list []concern.Concern, stillLived map[executor.Scope]bool) {
	stillLived = map[executor.Scope]bool{}
	for _, group := range groups {
		t, _ := wk.Target(view.Definition, group, 0) // verify reports a definition that does not fit this node
		inst := view.Instance(group, wk.Name())
		for _, r := range t.Resources {
			if r.App == nil || slices.ContainsFunc(inst.Changes, func(c state.Change) bool { return c.Thing == Key(r) }) {
				continue
			}
			var kind *problem.Kind
			switch scope := executor.ScopeOf(r); wk.runsQuietly(ctx, view.Definition, r) {
			case executor.Stopped:
				kind = problem.ApplicationGone
			case executor.Unknown:
				lives := wk.hasProcesses(scope)
				if stillLived[scope] = lives || lived[scope]; lived[scope] && !lives {
					kind = problem.ApplicationUnseen
				}
			}
			if kind != nil {
				list = append(list, concern.Of(kind.About(r.Name).In(group).On(wk.Name())))
			}
		}
	}
	return list, stillLived
}

// runsQuietly returns an application's status according to the system's service manager, or to its process monitors.
func (wk *Worker) runsQuietly(ctx context.Context, d *cluster.Definition, r executor.Resource) executor.Status {
	ctx, cancel := iostall.WithTimeout(ctx, ProbeLimit)
	defer cancel()
	if x := wk.needs.Executors[r.Kind]; x != nil && (r.Kind == executor.KindSystemd || r.Kind == executor.KindSubsystem) {
		return x.Probe(ctx, r).Status
	}
	c := monitor.Config{App: *r.App, Logger: wk.Log(), Whose: wk.whose(r)}
	c.Monitors = slices.DeleteFunc(d.MonitorsOf(r.App), func(m cluster.ApplicationMonitor) bool {
		return m.Type != monitor.TypeProcess || m.WatchesStart()
	})
	seen, _ := monitor.Look(ctx, c)
	return executor.Status(seen)
}

// hasProcesses reports whether a process that this node started for the scope lives.
func (wk *Worker) hasProcesses(scope executor.Scope) bool {
	if wk.needs.Runner == nil {
		return false
	}
	alive, _ := wk.needs.Runner.Alive(scope) // an error also means that nothing is known to run
	return alive
}
