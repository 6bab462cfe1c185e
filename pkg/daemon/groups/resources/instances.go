package resources

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// An agent or a unit finds its application whoever has started it. For one with scripts, the node looks for other
// instances (executor.Seeker), and this file says what becomes of them:
//
//   - before a start, one is adopted, or ended if it runs without the group's disks (beneath.go);
//   - after a time without monitors, also one with other options is adopted, unless it works outside the group's disks;
//   - on a standby, it is ended;
//   - beside the cluster's own, it is shown, because either may be the one that serves. It ends when that is stopped.
//
// None of this holds back a start, and what is in doubt is only shown.

const (
	instancesSource = "instances"
	seekEvery       = 10 * time.Second
	// seekAgain is the time until the second look, because a command that only asks the application may resemble it.
	seekAgain = 2 * time.Second
)

type returnKey struct{}

// WithReturn marks the work that follows an operator's manage or resume.
func WithReturn(ctx context.Context) context.Context {
	return context.WithValue(ctx, returnKey{}, true)
}

func (wk *Worker) seekerOf(r executor.Resource) (executor.Seeker, bool) {
	x, ok := wk.needs.Executors[r.Kind].(executor.Seeker)
	return x, ok && r.App != nil
}

func (wk *Worker) cluesOf(ctx context.Context, d *cluster.Definition, r executor.Resource) executor.Clues {
	if d == nil {
		return executor.Clues{}
	}
	monitors := d.MonitorsOf(r.App)
	return executor.Clues{Mounts: sync.OnceValue(func() []string { return wk.mountPoints(d, r.Group) }),
		Filed: monitor.Filed(ctx, monitors), Named: func(pid int) bool { return monitor.Names(monitors, pid) },
		Others: func() []executor.Resource { return wk.sought(wk.View()) }}
}

// adopt makes an instance that somebody else has started the application, unless that has processes.
func (wk *Worker) adopt(ctx context.Context, d *cluster.Definition, r executor.Resource, least executor.Kinship) {
	x, ok := wk.seekerOf(r)
	if !ok {
		return
	}
	defer wk.awaitEnding(r)()
	if err := x.Adopt(ctx, r, wk.cluesOf(ctx, d, r), least); err != nil { // the step that follows meets the same fault
		wk.Log().Warn("cannot adopt an application that runs already", "application", r.Name, "cause", err.Error())
	}
}

// adoptReturned adopts what the operator has started while the group was suspended or unmanaged.
func (wk *Worker) adoptReturned(ctx context.Context, r executor.Resource) {
	if ctx.Value(returnKey{}) != nil && executor.HandedOverNow(ctx, r) {
		wk.adopt(ctx, wk.View().Definition, r, executor.Kin)
	}
}

// awaitEnding keeps a start from adopting an instance that this node is ending as a standby.
func (wk *Worker) awaitEnding(r executor.Resource) (done func()) {
	stored, _ := wk.seeking.LoadOrStore(r.Name, make(chan struct{}, 1))
	turn, _ := stored.(chan struct{})
	turn <- struct{}{}
	return func() { <-turn }
}

func (wk *Worker) remember(r executor.Resource) {
	if x, ok := wk.seekerOf(r); ok && wk.View().Definition != nil {
		if err := x.Remember(r, wk.mountPoints(wk.View().Definition, r.Group)); err != nil {
			wk.Log().Warn("cannot record what an application's processes look like", "application", r.Name, "cause", err.Error())
		}
	}
}

// withDoubles runs a stop, and then ends what ran twice, because it would run beside the next holder's instance.
func (wk *Worker) withDoubles(ctx context.Context, r executor.Resource, stop func() executor.Result) executor.Result {
	x, ok := wk.seekerOf(r)
	if !ok {
		return stop()
	}
	clues := wk.cluesOf(ctx, wk.View().Definition, r)
	doubles := x.Doubles(r, clues)
	res := stop()
	if len(doubles) == 0 || res.Status != executor.Stopped {
		return res
	}
	left := executor.PIDsOf(x.Seek(r, clues)) // the stop script may have ended some
	if doubles = slices.DeleteFunc(doubles, func(i executor.Instance) bool { return !slices.Contains(left, i.PID) }); len(doubles) == 0 {
		return res
	}
	if err := x.End(ctx, r, doubles, "beside the instance that has been stopped"); err != nil {
		return executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
	}
	return res
}

// certain keeps the instances that may be ended.
func certain(found []executor.Instance) []executor.Instance {
	return slices.DeleteFunc(slices.Clone(found), func(i executor.Instance) bool { return i.Kinship != executor.Same || i.Apart })
}

// rivals keeps the instances that would use the group's data once it is here.
func rivals(found []executor.Instance) []executor.Instance {
	return slices.DeleteFunc(slices.Clone(found), func(i executor.Instance) bool {
		return i.Apart || i.Kinship != executor.Same && (i.Kinship != executor.Alike || !i.SameData)
	})
}

// An instanceWatch is what the looks for one application's other instances have found.
type instanceWatch struct {
	seen  []int // at the last look
	ended bool  // the last look has ended some
}

// WatchInstances looks for other instances of the applications whose groups are online, until the context is done.
func (wk *Worker) WatchInstances(ctx context.Context) {
	watches := map[string]instanceWatch{}
	for pause := seekAgain; sleep.For(ctx, pause) == nil; {
		view, last := wk.View(), watches
		var list []concern.Concern
		watches, pause = map[string]instanceWatch{}, seekEvery
		for _, r := range wk.sought(view) {
			now, shown := wk.seekOnce(ctx, r, last[r.Name])
			if watches[r.Name], list = now, append(list, shown...); len(now.seen) > 0 { // to confirm it, and to see it go
				pause = seekAgain
			}
		}
		wk.Concerns.Raise(instancesSource, list)
	}
}

// sought lists the applications with scripts that may run on this node.
func (wk *Worker) sought(view *state.State) (apps []executor.Resource) {
	for _, group := range view.GroupNames() {
		g := view.Definition.Group(group)
		for _, name := range g.Applications {
			if a := view.Definition.ApplicationController(name); a != nil && a.Agent == "" && g.Has(wk.Name()) {
				apps = append(apps, executor.Resource{Kind: executor.KindApplication, Name: name, Group: group, App: a})
			}
		}
	}
	return apps
}

// seekOnce looks for one application. Only an instance that the look before has seen too counts.
func (wk *Worker) seekOnce(ctx context.Context, r executor.Resource, last instanceWatch) (now instanceWatch, shown []concern.Concern) {
	x, ok := wk.seekerOf(r)
	view := wk.View()
	inst := view.Instance(r.Group, wk.Name())
	holds := inst.Held && inst.State == state.Online
	if holds {
		wk.remember(r)
	}
	if !ok || !StandsBy(view, r.Group, wk.Name()) && (!holds || view.Group(r.Group).Suspended) {
		return now, nil
	}
	clues := wk.cluesOf(ctx, view.Definition, r)
	if host.OnAIX() && (holds || len(clues.Filed) == 0) { // each look starts ps, and package evidence compares the command lines
		return now, nil
	}
	clues.Age = seekAgain / 2
	// A monitor may take an instance that is astray for the application, and would then never restart that.
	replaces := func(i executor.Instance) bool {
		return i.Astray && holds && len(view.Definition.MonitorsOf(r.App)) > 0 && !wk.hasProcesses(executor.ScopeOf(r))
	}
	found := slices.DeleteFunc(x.Seek(r, clues), func(i executor.Instance) bool {
		return (i.Kinship < executor.Alike || i.Shown && holds) && !replaces(i)
	})
	if !holds && len(found) == 0 && len(x.Likenesses(r)) > 0 { // after an edit of the script; only a start ends them
		for _, pid := range x.Suspects(r) {
			found = append(found, executor.Instance{PID: pid})
		}
	}
	now = instanceWatch{seen: executor.PIDsOf(found), ended: last.ended && len(found) > 0}
	found = slices.DeleteFunc(found, func(i executor.Instance) bool { return !slices.Contains(last.seen, i.PID) })
	var kind *problem.Kind
	switch {
	case now.ended && !holds && len(found) == 0: // something starts it again
		kind = problem.RunsTwice
	case slices.ContainsFunc(found, replaces):
		wk.adopt(ctx, view.Definition, r, executor.Kin) // which ends it
	case len(found) == 0, holds && !wk.hasProcesses(executor.ScopeOf(r)):
	case holds && slices.ContainsFunc(found, func(i executor.Instance) bool { return i.Kinship == executor.Same }):
		kind = problem.ApplicationTwice
	case holds:
		kind = problem.ApplicationSeemsTwice
	case len(certain(found)) == 0:
		kind = problem.SeemsToRunOnStandby
	default:
		if err := wk.endOnStandby(ctx, x, r, certain(found)); err != nil || now.ended {
			kind = problem.RunsTwice
		}
		now.ended = true
	}
	if kind == nil {
		return now, nil
	}
	pids := strings.Trim(fmt.Sprint(executor.PIDsOf(found)), "[]")
	return now, []concern.Concern{concern.Of(kind.About(r.Name).OfClass("application_controller").In(r.Group).On(wk.Name()).With("processes", pids))}
}

func (wk *Worker) endOnStandby(ctx context.Context, x executor.Seeker, r executor.Resource, instances []executor.Instance) error {
	defer wk.awaitEnding(r)()
	if !StandsBy(wk.View(), r.Group, wk.Name()) {
		return nil
	}
	return x.End(ctx, r, instances, "although another node has group "+r.Group)
}

// StandsBy reports whether another node runs a group that must not run on this one too. While a group is offline,
// suspended or unmanaged, the administrator may run its applications anywhere.
func StandsBy(view *state.State, group, node string) bool {
	g := view.Definition.Group(group)
	if g == nil || g.Concurrent() || view.Instance(group, node).Held || view.Groups[group] == nil || view.Groups[group].Suspended {
		return false
	}
	return slices.ContainsFunc(g.Nodes, func(other string) bool {
		i := view.Instance(group, other)
		return i.Held && (i.State == state.Online || i.State == state.Error && !view.Groups[group].Offline) // a failed stop leaves it running
	})
}
