package groups

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// The operator may restart a group's applications in place, without touching its addresses and disks. The request is
// stored in the log with the instance (state.Restart). nodeplan.Local lets this node carry it out whenever it could
// start the group here. The rest of the agent treats it as a change of a running group: a release, an unrenewed lease
// or an order to stop cancels it and waits for it to finish, as with any start.

// restartEnd is the result of a restart.
type restartEnd struct {
	number   uint64
	failed   map[string]string // application -> why it does not run
	done     []string          // applications that were restarted
	begun    []string          // the keys of those that this job started
	held     []string          // those in failed that a failed change keeps from starting
	sentence string
}

// BeginRestart stops the applications and starts them again, in another goroutine.
func (gs *Groups) BeginRestart(view *state.State, group string) {
	g, wish := gs.Get(group), view.Instance(group, gs.Name()).Restart
	if g.Job != "" || wish == nil || gs.Changes.comeFirst(view, group, wish) {
		return
	}
	t, err := gs.needs.Worker.Target(view.Definition, group, g.Known.Started)
	if err != nil {
		gs.Log().Error("cannot work on a group", "group", group, "error", err)
		return
	}
	var apps []executor.Resource // in start order
	gone := map[string]bool{}
	end := &restartEnd{number: wish.Number, failed: map[string]string{}}
	for _, r := range slices.Concat(t.Stages()...) {
		switch {
		case r.App == nil || len(wish.Applications) > 0 && !slices.Contains(wish.Applications, r.Name):
		case gs.Changes.awaited(view, group, r): // the change will start it, along with its dependencies
			end.failed[r.Name] = "a change of the group has failed"
			if trouble := g.Apps[r.Name]; trouble != nil {
				end.failed[r.Name] = trouble.why
			}
		case g.change.wish == wish.Number && g.change.started[resources.Key(r)]:
			end.done = append(end.done, r.Name)
		default:
			apps = append(apps, r)
		}
	}
	end.held = slices.Collect(maps.Keys(end.failed))
	for name, t := range g.Apps {
		gone[name] = t.Deserted
	}
	watchers := g.takeWatchers()
	ctx, cancel := context.WithCancel(resources.WithFailed(gs.Context(), g.failedApps()...))
	g.Job, g.Cancel, g.jobBegan, g.Known.Restarted = resources.JobChange, cancel, gs.Now(), wish.Number
	gs.Log().Info("starting the applications of a group again", "group", group, "by", wish.By)
	gs.Go(func(context.Context) {
		defer cancel()
		for _, w := range watchers {
			w.Stop()
		}
		ctx := executor.WithGeneration(ctx, t.Generation)
		var runs []string
		if wish.IfFailed {
			apps = slices.DeleteFunc(apps, func(r executor.Resource) bool {
				well := !gone[r.Name] && gs.isWell(ctx, t, r)
				if well {
					runs = append(runs, r.Name)
				}
				return well
			})
		}
		gs.restartApps(ctx, t, apps, end)
		end.say(gs.Name(), runs)
		gs.done(Finished{Group: group, Generation: t.Generation, Job: resources.JobChange, Status: executor.Running, restarted: end})
	})
}

// isWell reports whether an application's monitors find it healthy. Someone may have repaired and started it by hand.
func (gs *Groups) isWell(ctx context.Context, t resources.Target, r executor.Resource) bool {
	if len(t.Definition.MonitorsOf(r.App)) == 0 {
		return false
	}
	is, _ := monitor.Look(ctx, gs.needs.Worker.MonitorConfig(t.Definition, r, t.Generation, true))
	return is == monitor.StateRunning
}

// restartApps stops all applications in reverse order, and starts those that were seen to stop. An application has
// started once its monitors find it well. They are asked last, because it may need the others for that.
func (gs *Groups) restartApps(ctx context.Context, t resources.Target, apps []executor.Resource, end *restartEnd) {
	started, done := apps, restartDone{t.Generation, end.number}
	if !gs.needs.Starts.hasRestarted(t.Group, done) {
		if started = gs.stopAndStart(ctx, t, apps, end); len(started) == len(apps) {
			gs.needs.Starts.noteRestarted(t.Group, done)
		}
	}
	for _, r := range started {
		if err := monitor.AwaitWell(ctx, gs.needs.Worker.MonitorConfig(t.Definition, r, t.Generation, false)); err != nil {
			end.failed[r.Name] = err.Error()
			continue
		}
		end.done, end.begun = append(end.done, r.Name), append(end.begun, resources.Key(r))
	}
}

// stopAndStart returns the applications whose start has succeeded.
func (gs *Groups) stopAndStart(ctx context.Context, t resources.Target, apps []executor.Resource, end *restartEnd) (started []executor.Resource) {
	for _, r := range slices.Backward(apps) {
		if res := gs.needs.Worker.Step(ctx, r, resources.JobStop); res.Status != executor.Stopped {
			end.failed[r.Name] = "it could not be stopped: " + resources.SentenceOf(res)
		}
	}
	for _, r := range apps {
		if end.failed[r.Name] != "" {
			continue
		}
		err := ctx.Err()
		if fs, found := gs.Losses.missingMount(ctx, r); found {
			err = errors.New(SayResource(fs) + " is not mounted")
			gs.Losses.LookAgain(fs.Kind)
		}
		if err == nil {
			res := gs.needs.Worker.StartResource(ctx, t, r)
			if err = res.Err; err == nil && res.Status != executor.Running {
				err = errors.New(resources.SentenceOf(res))
			}
		}
		if err != nil {
			end.failed[r.Name] = err.Error()
			continue
		}
		started = append(started, r)
	}
	return started
}

// say builds the message for the history and the operator.
func (e *restartEnd) say(node string, runs []string) {
	var out []string
	if len(e.done) > 0 {
		out = append(out, "started again on "+node+": "+strings.Join(e.done, ", "))
	}
	if len(runs) > 0 {
		out = append(out, "runs already on "+node+" and was left alone: "+strings.Join(runs, ", "))
	}
	for _, name := range slices.Sorted(maps.Keys(e.failed)) {
		out = append(out, "application "+name+" could not be started again on "+node+": "+e.failed[name])
	}
	e.sentence = redact.ForLog(strings.Join(out, "; "))
}

// finishRestart restarts the monitors. If an application did not start, its monitor handles that like any other
// failure.
func (gs *Groups) finishRestart(g *Group, d Finished) {
	if g.Known.Started != d.Generation || g.Known.Leaving {
		return
	}
	g.restarted = d.restarted
	for _, name := range d.restarted.done {
		delete(g.Apps, name)
	}
	for name, why := range d.restarted.failed {
		if !slices.Contains(d.restarted.held, name) {
			g.trouble(name, appTrouble{Is: state.TroubleFailed, why: "it could not be started again: " + why})
		}
	}
	for _, key := range d.restarted.begun { // they need their stabilization time even if another one has failed
		g.memoryOf(key).LookAway()
	}
	gs.endWatch(g)
	gs.beginWatch(gs.View(), d.Group, d.Generation, len(d.restarted.failed) > 0)
	gs.Shared.StatusChanged()
}
