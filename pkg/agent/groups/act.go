package groups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/resources"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/stall"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// act.go carries out, beside the loop, what the node's own rule (scheduler.Local) says, and takes the results in. Each
// action may be asked for again on every pass: what is under way is not begun twice.

// Finished is the end of a piece of work, on its way to the loop.
type Finished struct {
	resources.Done
	change    *changeEnd  // of a change of the definition
	rewatch   bool        // the work has ended the group's watch, which begins again
	stuck     []string    // of a change: networks whose addresses are still on interfaces that have failed
	restarted *restartEnd // of a restart of applications
}

// done brings the end of work to the loop.
func (m *Groups) done(d Finished) { m.OnLoop(func() { m.finishWork(d) }) }

// BeginJob starts a piece of work on a group, unless one is under way.
func (m *Groups) BeginJob(view *state.State, group string, generation uint64, j resources.Job) {
	g := m.Get(group)
	if g.Job != "" {
		return
	}
	t, err := m.needs.Worker.Target(view.Definition, group, generation)
	if err != nil {
		m.Log().Error("cannot work on a group", "group", group, "error", err)
		return
	}
	t.Leftovers = m.Changes.leftovers(view, group)
	if s := view.Group(group); s != nil {
		t.Proof = lastHolderGone(s)
	}
	ctx, cancel := context.WithCancel(m.Context())
	if i := view.Instance(group, m.Name()); handedOver(i) || g.Known.Resumed || j == resources.JobProbe && m.startedHere(i) {
		ctx = executor.WithHandover(ctx)
	}
	g.Job, g.Cancel, g.jobBegan = j, cancel, m.Now()
	if j != resources.JobProbe {
		g.Generation = generation
		m.Log().Info("work begins", "job", j, "group", group, "generation", generation)
	}
	var watchers []watcher
	if j == resources.JobStop {
		watchers = g.takeWatchers()
	}
	ranBefore := m.startedHere(view.Instance(group, m.Name()))
	silent := g.hush()
	dm := m.needs.Watchdog.Deadman()
	if j != resources.JobProbe {
		g.Events = m.needs.Scripts.Group(m.Context(), t.Definition, group)
		t.Events = g.Events
		m.HurryEvents(m.Now())
	}
	m.Go(func(context.Context) {
		defer cancel()
		for _, w := range watchers {
			w.Stop()
		}
		silent()
		var d resources.Done
		switch j {
		case resources.JobStart:
			if ranBefore {
				m.noteMissing(ctx, t)
			}
			d = m.startHeld(ctx, dm, t)
		case resources.JobStop:
			// A release, once begun, is finished: the daemon's own end does not cut it short.
			d = m.needs.Worker.StopGroup(context.WithoutCancel(ctx), t)
		default:
			d = m.needs.Worker.ProbeGroup(ctx, t)
		}
		d.Definition = t.Definition
		m.done(Finished{Done: d})
	})
}

// noteMissing tells what a group that is online here has lost while no daemon watched it, before that is started again.
func (m *Groups) noteMissing(ctx context.Context, t resources.Target) {
	seen := resources.SideBySide(t.Resources, func(r executor.Resource) executor.Result { return m.needs.Worker.Step(ctx, r, resources.JobProbe) })
	for i, r := range t.Resources {
		if seen[i].Status != executor.Stopped && seen[i].Status != executor.Degraded {
			continue
		}
		event := eventResourceRestored
		if r.App != nil {
			event = "server_restart"
		}
		m.Submit(&state.Command{Note: &state.Note{Event: event, Node: m.Name(), Group: t.Group, Sentence: fmt.Sprintf(
			"%s failed while the daemon of node %s was not running, and is started again: %s", SayResource(r), m.Name(), resources.SentenceOf(seen[i]))}})
	}
}

// HurryEvents lets no work on a group wait for commands once this node must let go.
func (m *Groups) HurryEvents(now lease.Instant) {
	if !m.needs.Watchdog.LeaseEnds(now, 0) && m.Shared.Poison == "" {
		return
	}
	for _, g := range m.groups {
		g.Events.Hurry()
	}
}

// startHeld tells the deadman that this node holds something before the first step of a start: from then on it resets the
// node instead of disarming itself.
func (m *Groups) startHeld(ctx context.Context, dm Holder, t resources.Target) resources.Done {
	err := errNoDeadman
	if dm != nil {
		err = dm.HoldsSomething(true)
	}
	if err == nil {
		return m.needs.Worker.StartGroup(ctx, t)
	}
	t.Cleanup = true
	d := m.needs.Worker.StopGroup(context.WithoutCancel(ctx), t)
	d.Job = resources.JobStart
	if d.Outcome == state.OutcomeReleased {
		d.Outcome = state.OutcomeAcquireFailed
	}
	d.Cause = "the deadman did not confirm the start: " + err.Error()
	d.Sentence = d.Cause
	return d
}

var errNoDeadman = errors.New("there is no connection to the deadman")

// cancelJob ends a start under way: it cleans up and reports as a failed acquisition. Or a change: what it has not done stays to be done.
func (m *Groups) cancelJob(group string) {
	if g := m.groups[group]; g != nil && (g.Job == resources.JobStart || g.Job == resources.JobChange) && g.Cancel != nil {
		g.Cancel()
	}
}

func (m *Groups) finishWork(d Finished) {
	g := m.Get(d.Group)
	g.Job, g.Cancel, g.Events, g.Extending = "", nil, nil, false
	g.Status, g.SeenAt = d.Status, m.Now()
	if d.Definition != nil && resources.ThingsDiffer(d.Definition, m.View().Definition, d.Group) {
		g.SeenAt = 0 // the group consists of other things by now
	}
	if d.Sentence != "" {
		g.sentence = d.Sentence
	}
	switch d.Job {
	case resources.JobProbe:
		g.Known.Resumed = false
		if i := m.View().Instance(d.Group, m.Name()); i.Held && i.State == state.Error && g.Known.Releases.Count == 0 {
			g.Known.Releases = g.Known.Releases.Failed(m.Now()) // the release of an earlier daemon has failed
		}
		return
	case resources.JobChange:
		if d.restarted != nil {
			m.finishRestart(g, d)
		}
		if d.change != nil {
			m.Changes.finish(g, d)
		}
		if d.rewatch && g.Known.Started == d.Generation {
			m.beginWatch(m.View(), d.Group, d.Generation, false)
		}
		for _, net := range d.stuck {
			if _, lost := m.needs.Networks.Lost()[net]; !lost && g.Known.Started == d.Generation && g.SwapSince == 0 {
				g.SwapSince = m.Now()
				g.swapAt = g.SwapSince.Add(swapPause) // with no interface left there would be nothing to try: the group moves
			}
		}
		return
	case resources.JobStart:
		m.needs.Metrics.Phase("acquire", d.Took)
		m.finishStart(g, d.Done)
	case resources.JobStop:
		m.needs.Metrics.Phase("release", d.Took)
		m.finishStop(g, d.Done)
	}
	m.Log().Info("work done", "job", d.Job, "group", d.Group, "outcome", d.Outcome, "took", d.Took, "sentence", d.Sentence)
}

func (m *Groups) finishStart(g *Group, d resources.Done) {
	if d.Outcome == state.OutcomeOnline {
		g.Known.Started, g.Known.StopFailed, g.Known.Leaving, g.Known.Releases = d.Generation, false, false, scheduler.ReleaseTries{}
		g.Apps, g.restarted, g.memories, g.change = nil, nil, nil, changeState{}
		m.AnnounceSoon()
		m.beginWatch(m.View(), d.Group, d.Generation, false)
		return
	}
	m.needs.TellSystem("group " + d.Group + " could not be acquired on node " + m.Name() + ": " + d.Sentence)
	g.Known.StartFailed, g.Known.StartWhy, g.Known.Started = d.Generation, d.Cause, 0
	if d.Cause == "" {
		g.Known.StartWhy = d.Sentence
	}
}

func (m *Groups) finishStop(g *Group, d resources.Done) {
	if d.Outcome == state.OutcomeReleased {
		g.Known = scheduler.LocalGroup{StartFailed: g.Known.StartFailed, StartWhy: g.Known.StartWhy, Foreign: g.Known.Foreign}
		return
	}
	if g.Known.Releases = g.Known.Releases.Failed(m.Now()); g.Known.Releases.Count == 1 {
		m.needs.TellSystem("group " + d.Group + " could not be released on node " + m.Name() + ": " + d.Sentence)
	}
	first := g.Known.StopFor
	if g.Known.StartFailed == d.Generation {
		first = g.Known.StartWhy
	}
	g.Known.StopFailed, g.Known.StopFailedSince, g.Known.StopWhy, g.Known.Started = true, g.stopSince, resources.AndThen(first, d.Sentence), 0
}

// An announcing is all that announces a group's addresses while no work on the group begins.
type announcing struct {
	ctx    context.Context
	cancel context.CancelFunc
	work   sync.WaitGroup
}

// hush ends the announcements of the group's addresses, and returns what waits for their end. All work on the addresses of a group waits for it first. An
// announcement that met a release would undo it, on AIX, where it configures the address once more: two nodes would have it. On Linux the
// neighbours would hear of this node again after they have heard of the next one.
func (g *Group) hush() (wait func()) {
	a := g.announcing
	if a == nil {
		return func() {}
	}
	g.announcing = nil
	a.cancel()
	return a.work.Wait
}

// Announce tells the networks again where the addresses held here are.
func (m *Groups) Announce(view *state.State, now lease.Instant) {
	due := false
	for len(m.announceAt) > 0 && m.announceAt[0] <= now {
		m.announceAt, due = m.announceAt[1:], true
	}
	if !due || view.Definition == nil {
		return
	}
	for _, name := range view.GroupNames() {
		g := m.groups[name]
		if g == nil || g.Job != "" || view.Instance(name, m.Name()).State != state.Online {
			continue
		}
		t, err := m.needs.Worker.Target(view.Definition, name, 0)
		if err != nil {
			continue
		}
		if g.announcing == nil {
			g.announcing = &announcing{}
			g.announcing.ctx, g.announcing.cancel = context.WithCancel(m.Context())
		}
		under := g.announcing
		for _, r := range t.Resources {
			a, ok := m.needs.Executors[r.Kind].(executor.Announcer)
			if !ok {
				continue
			}
			under.work.Add(1)
			m.Go(func(context.Context) {
				defer under.work.Done()
				ctx, cancel := context.WithTimeout(under.ctx, 5*time.Second)
				defer cancel()
				if err := a.Announce(ctx, r); err != nil && under.ctx.Err() == nil {
					m.Log().Warn("announce the address again", "resource", r.Name, "error", err)
				}
			})
		}
	}
}

// BootStop is how long a boot waits for what it finds running to stop, before it introduces itself without: a node that is not known takes no
// group at all. What is still there then is stopped later, and keeps its own group only.
const BootStop = 20 * time.Second

// A Boot is what the leader says to a node that has started anew.
type Boot struct {
	Definition  *cluster.Definition
	Generations map[string]uint64 // the newest of each group, for the tombstones
	Outside     []string          // groups that this boot runs UNMANAGED: they are left alone
}

// StopEverything probes each group that the definition could give this node, stops what runs and writes its tombstone: all at once, so that
// none waits for another. It reports whether all was seen stopped. On the busy groups other work goes on: nothing is known of them.
//
// What this boot runs UNMANAGED runs on, though the cluster has taken the node for dead meanwhile: people patch machines so. Nobody else can
// have such a group: the log has it held here until a proof that the machine itself has ended, or the operator's word.
func (m *Groups) StopEverything(ctx context.Context, h *Boot, busy []string) bool {
	ctx, cancel := stall.WithTimeout(ctx, BootStop)
	defer cancel()
	var all atomic.Bool
	all.Store(len(busy) == 0)
	var wg sync.WaitGroup
	slots := make(chan struct{}, resources.MaxAtOnce)
	for i := range h.Definition.ResourceGroups {
		g := &h.Definition.ResourceGroups[i]
		if !g.Has(m.Name()) || slices.Contains(h.Outside, g.Name) || slices.Contains(busy, g.Name) {
			continue
		}
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			if !m.stopAtBoot(ctx, h, g.Name) {
				all.Store(false)
			}
		})
	}
	wg.Wait()
	return all.Load()
}

// stopAtBoot does so for one group.
func (m *Groups) stopAtBoot(ctx context.Context, h *Boot, group string) bool {
	t, err := m.needs.Worker.Target(h.Definition, group, h.Generations[group])
	if err != nil {
		m.Log().Error("cannot check a group", "group", group, "error", err)
		return false
	}
	t.Leftovers = m.Changes.leftovers(m.View(), group)
	if m.needs.Worker.ProbeGroup(ctx, t).Status == executor.Stopped {
		return true
	}
	m.Log().Warn("the group was running at boot; stopping it", "group", group)
	w := m.needs.Worker.StopGroup(ctx, t)
	if w.Outcome != state.OutcomeReleased {
		m.Log().Error("cannot stop what was running at boot", "group", group, "why", w.Sentence)
	}
	return w.Outcome == state.OutcomeReleased
}
