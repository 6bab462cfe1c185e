package groups

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// act.go carries out the actions of the node's own rule (nodeplan.Local) outside the loop, and collects the results.
// An action may be requested again on every pass; one that is in progress is not started twice.

// Finished is the result of a job, on its way to the loop.
type Finished struct {
	resources.Done
	change    *changeEnd  // set for a change of the definition
	rewatch   bool        // the job stopped the group's watch, which must be restarted
	stuck     []string    // for a change: networks whose addresses are still on failed interfaces
	restarted *restartEnd // set for a restart of applications
}

// done delivers a job's result to the loop.
func (gs *Groups) done(d Finished) { gs.OnLoop(func() { gs.finishWork(d) }) }

// BeginJob starts a job on a group, unless one is in progress.
func (gs *Groups) BeginJob(view *state.State, group string, generation uint64, j resources.Job) {
	g := gs.Get(group)
	if g.Job != "" {
		return
	}
	t, err := gs.needs.Worker.Target(view.Definition, group, generation)
	if err != nil {
		gs.Log().Error("cannot work on a group", "group", group, "error", err)
		return
	}
	t.Leftovers = gs.Changes.leftovers(view, group)
	if s := view.Group(group); s != nil {
		t.Proof = lastHolderGone(s)
	}
	ctx, cancel := context.WithCancel(gs.Context())
	if i := view.Instance(group, gs.Name()); handedOver(i) || g.Known.Resumed {
		ctx = resources.WithReturn(executor.WithHandover(ctx))
	} else if j == resources.JobProbe && gs.startedHere(i) {
		ctx = executor.WithHandover(ctx)
	}
	ctx = executor.WithOutdatedDisks(ctx, gs.vgConcerns.outdated(view, group))
	if j == resources.JobStop {
		ctx = resources.WithFailed(ctx, g.failedApps()...)
	}
	ctx, g.hurry = executor.WithPatience(ctx, gs.Context())
	// If the log has not asked for a stop, the node may be losing the group. But it stops a suspended one for a shutdown.
	if j == resources.JobStop && g.stopSince == 0 && (g.stopsForeign || !suspended(view, group)) {
		g.hurry()
	}
	g.Job, g.Cancel, g.jobBegan = j, cancel, gs.Now()
	if j != resources.JobProbe {
		g.Generation = generation
		gs.Log().Info("work begins", "job", j, "group", group, "generation", generation)
	}
	if j == resources.JobStart {
		gs.noteStarted(view, group)
	}
	var watchers []watcher
	if j == resources.JobStop {
		watchers = g.takeWatchers()
	}
	ranBefore := gs.startedHere(view.Instance(group, gs.Name()))
	t.Ran = ranBefore || executor.HandedOver(ctx)
	if j == resources.JobStart {
		g.ranBefore = t.Ran
	}
	silent := g.hush()
	dm := gs.needs.Watchdog.Deadman()
	if j != resources.JobProbe {
		g.Events = gs.needs.Scripts.Group(gs.Context(), t.Definition, group)
		t.Events = g.Events
		gs.HurryEvents(gs.Now())
	}
	gs.Go(func(context.Context) {
		defer cancel()
		for _, w := range watchers {
			w.Stop()
		}
		silent()
		var d resources.Done
		switch j {
		case resources.JobStart:
			gs.needs.Starts.store() // before the first step, in case this daemon is killed
			if ranBefore {
				gs.noteMissing(ctx, t)
			}
			d = gs.startHeld(ctx, dm, t)
		case resources.JobStop:
			// A release always runs to completion, even if the daemon is shutting down.
			d = gs.needs.Worker.StopGroup(context.WithoutCancel(ctx), t)
		default:
			d = gs.needs.Worker.ProbeGroup(ctx, t)
		}
		d.Definition = t.Definition
		gs.done(Finished{Done: d})
	})
}

// noteMissing reports the resources that an online group lost while no daemon was watching it, before they are started
// again.
func (gs *Groups) noteMissing(ctx context.Context, t resources.Target) {
	seen := resources.SideBySide(t.Resources, func(r executor.Resource) executor.Result { return gs.needs.Worker.Step(ctx, r, resources.JobProbe) })
	for i, r := range t.Resources {
		if seen[i].Status != executor.Stopped && seen[i].Status != executor.Degraded {
			continue
		}
		event := eventResourceRestored
		if r.App != nil {
			event = "server_restart"
		}
		gs.Submit(&state.Command{Note: &state.Note{Event: event, Node: gs.Name(), Group: t.Group, Sentence: fmt.Sprintf(
			"%s failed while the daemon of node %s was not running, and is started again: %s", SayResource(r), gs.Name(), resources.SentenceOf(seen[i]))}})
	}
}

// HurryEvents stops jobs from waiting for event commands and for processes once this node must release its groups.
func (gs *Groups) HurryEvents(now lease.Instant) {
	ends := gs.needs.Watchdog.LeaseEnds(now, 0) || gs.Shared.Poison != ""
	if !ends && !gs.needs.Watchdog.CutOff() {
		return
	}
	for _, g := range gs.groups {
		if g.hurryStops(); ends {
			g.Events.Hurry()
		}
	}
}

func (g *Group) hurryStops() {
	if g.hurry != nil {
		g.hurry()
	}
}

// startHeld tells the deadman, before the first step of a start, that this node holds something. From then on the
// deadman resets the node instead of disarming itself.
func (gs *Groups) startHeld(ctx context.Context, dm Holder, t resources.Target) resources.Done {
	err := errNoDeadman
	if dm != nil {
		err = dm.HoldsSomething(true)
	}
	if err == nil {
		return gs.needs.Worker.StartGroup(ctx, t)
	}
	t.Cleanup = true
	d := gs.needs.Worker.StopGroup(context.WithoutCancel(ctx), t)
	d.Job = resources.JobStart
	if d.Outcome == state.OutcomeReleased {
		d.Outcome = state.OutcomeAcquireFailed
	}
	d.Cause = "the deadman did not confirm the start: " + err.Error()
	d.Sentence = d.Cause
	return d
}

var errNoDeadman = errors.New("there is no connection to the deadman")

// cancelJob cancels a start or a change in progress. A cancelled start cleans up and is reported as a failed
// acquisition. The remaining steps of a cancelled change stay pending.
func (gs *Groups) cancelJob(group string) {
	if g := gs.groups[group]; g != nil && (g.Job == resources.JobStart || g.Job == resources.JobChange) && g.Cancel != nil {
		g.Cancel()
	}
}

func (gs *Groups) finishWork(d Finished) {
	g := gs.Get(d.Group)
	g.hurryStops() // which frees its context
	g.Job, g.Cancel, g.hurry, g.Events, g.Extending = "", nil, nil, nil, false
	g.Status, g.SeenAt = d.Status, gs.Now()
	if d.Definition != nil && resources.ThingsDiffer(d.Definition, gs.View().Definition, d.Group, gs.Name()) {
		g.SeenAt = 0 // the group's resources have changed since
	}
	if d.Sentence != "" {
		g.sentence = d.Sentence
	}
	g.noteNotStopped(&d.Done)
	// While the group counts as started, its monitors may start it again.
	if g.Seen() == nodeplan.SeenStopped && (g.Known.Started == 0 || d.Job == resources.JobStop) {
		gs.noteStopped(d.Group)
	}
	switch d.Job {
	case resources.JobProbe:
		g.Known.Resumed = false
		if i := gs.View().Instance(d.Group, gs.Name()); i.Held && i.State == state.Error && g.Known.Releases.Count == 0 {
			g.Known.Releases = g.Known.Releases.Failed(gs.Now()) // an earlier daemon's release failed
		}
		return
	case resources.JobChange:
		if d.restarted != nil {
			gs.finishRestart(g, d)
		}
		if d.change != nil {
			gs.Changes.finish(g, d)
		}
		if d.rewatch && g.Known.Started == d.Generation {
			gs.beginWatch(gs.View(), d.Group, d.Generation, false)
		}
		for _, net := range d.stuck {
			if _, lost := gs.needs.Networks.Lost()[net]; !lost && g.Known.Started == d.Generation && g.SwapSince == 0 {
				g.SwapSince = gs.Now()
				g.swapAt = g.SwapSince.Add(swapPause) // with no interface left there would be nothing to try: the group moves
			}
		}
		return
	case resources.JobStart:
		gs.needs.Metrics.Phase("acquire", d.Took)
		gs.finishStart(g, d.Done)
	case resources.JobStop:
		gs.needs.Metrics.Phase("release", d.Took)
		gs.finishStop(g, d.Done)
	}
	gs.Log().Info("work done", "job", d.Job, "group", d.Group, "outcome", d.Outcome, "took", d.Took, "sentence", d.Sentence)
}

func (gs *Groups) finishStart(g *Group, d resources.Done) {
	if d.Outcome == state.OutcomeOnline {
		g.Known.Started, g.Known.StopFailed, g.Known.Leaving, g.Known.Releases = d.Generation, false, false, nodeplan.ReleaseTries{}
		g.Apps, g.restarted, g.memories, g.change = nil, nil, nil, changeState{}
		gs.AnnounceSoon()
		gs.beginWatch(gs.View(), d.Group, d.Generation, false)
		return
	}
	gs.needs.TellSystem("group " + d.Group + " could not be acquired on node " + gs.Name() + ": " + d.Sentence)
	g.Known.StartFailed, g.Known.StartWhy, g.Known.Started = d.Generation, d.Cause, 0
	if d.Cause == "" {
		g.Known.StartWhy = d.Sentence
	}
}

func (gs *Groups) finishStop(g *Group, d resources.Done) {
	if g.stopsForeign { // the neighbours may have learned an address from this node
		g.stopsForeign = false
		gs.DoubtAddresses(d.Group)
	}
	if d.Outcome == state.OutcomeReleased {
		g.Known = nodeplan.LocalGroup{StartFailed: g.Known.StartFailed, StartWhy: g.Known.StartWhy, Foreign: g.Known.Foreign}
		return
	}
	if g.Known.Releases = g.Known.Releases.Failed(gs.Now()); g.Known.Releases.Count == 1 {
		gs.needs.TellSystem("group " + d.Group + " could not be released on node " + gs.Name() + ": " + d.Sentence)
	}
	g.Known.Down = d.Down || g.Known.StartFailed == d.Generation && !g.ranBefore || len(g.failedApps()) > 0
	first := g.Known.StopFor
	if g.Known.StartFailed == d.Generation {
		first = g.Known.StartWhy
	}
	g.Known.StopFailed, g.Known.StopFailedSince, g.Known.StopWhy, g.Known.Started = true, g.stopSince, resources.AndThen(first, d.Sentence), 0
}
