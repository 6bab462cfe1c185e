package groups

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// The volume groups of running groups are watched. A missing or stale disk is shown (vgconcerns.go) and repaired
// (vgrepair.go). A lost volume group (its data is incomplete, or it was closed) is a failure of its group, and the
// definition decides what follows: the group moves, the node resets if the volume group is critical, or the loss is
// only reported.

const (
	vgLookEvery  = 10 * time.Second // LVM and lsvg read the disks to answer
	vgLookAgain  = 2 * time.Second  // after the first check that finds it lost
	vgLookLimit  = 30 * time.Second
	vgResetPause = time.Second // time for the event to reach the history before the reset
)

// Events of volume groups.
const (
	eventVGDegraded = "vg_degraded"
	eventVGLost     = "vg_lost"
	eventVGRestored = "vg_restored"
)

// vgHealth is the health of a volume group.
type vgHealth int

const (
	vgWell vgHealth = iota
	vgDegraded
	vgLost
)

// A vgWatch evaluates successive checks of one volume group.
type vgWatch struct {
	is    vgHealth
	doubt int // consecutive checks that found it lost
}

// judge records a check, and returns the health and whether it has changed. An inconclusive check changes nothing. A
// loss counts only when two consecutive checks find it, because a disk path that comes back within moments does no
// harm.
func (w *vgWatch) judge(r executor.Result) (vgHealth, bool) {
	now := vgWell
	switch {
	case r.Status == executor.Unknown:
		return w.is, false
	case r.Err != nil || r.Status == executor.Stopped:
		if w.doubt++; w.doubt < 2 {
			return w.is, false
		}
		now = vgLost
	case r.Status == executor.Degraded:
		now = vgDegraded
	}
	if now != vgLost {
		w.doubt = 0
	}
	was := w.is
	w.is = now
	return now, now != was
}

// vgEvent is a change in a volume group's health, on its way to the loop.
type vgEvent struct {
	group      string
	generation uint64
	vg         cluster.VolumeGroup
	is         vgHealth
	sentence   string
}

// A vgWatcher checks one volume group until it is stopped.
type vgWatcher struct {
	cancel context.CancelFunc
	done   chan struct{}
}

// Stop stops the watcher, and waits for any check or repair in progress.
func (w *vgWatcher) Stop() {
	w.cancel()
	<-w.done
}

// watchVolumeGroup starts watching a volume group. It returns nil if the executor can report no more than a probe does.
func (gs *Groups) watchVolumeGroup(r executor.Resource, generation uint64) *vgWatcher {
	x, ok := gs.needs.Executors[r.Kind].(executor.Watcher)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithCancel(gs.Context())
	w := &vgWatcher{cancel: cancel, done: make(chan struct{})}
	gs.Go(func(context.Context) {
		defer close(w.done)
		if keeper, ok := x.(executor.KeyKeeper); ok && r.VolumeGroup.Preempt {
			var guard sync.WaitGroup
			defer guard.Wait()
			guard.Go(func() {
				defer gs.Recover()
				gs.keepKeys(ctx, keeper, r, generation)
			})
		}
		gs.checkVolumeGroup(ctx, x, r, generation)
	})
	return w
}

// checkVolumeGroup checks a volume group and repairs its mirrors, until the context is done.
func (gs *Groups) checkVolumeGroup(ctx context.Context, x executor.Watcher, r executor.Resource, generation uint64) {
	var watch vgWatch
	var repair vgRepair
	var unmounted unmountedWatch
	var guarded uint64 // the version of the definition, which may bring new file systems
	defer repair.wait()
	defer gs.Losses.unanswered.forget(func(o executor.Resource) bool { return lookKey(o) == lookKey(r) })
	timer := time.NewTimer(vgLookEvery)
	defer timer.Stop()
	keeper, keeps := x.(executor.MirrorKeeper)
	if keeps {
		timer.Reset(vgLookAgain) // the start may have left disks behind
	}
	for {
		select {
		case <-ctx.Done():
			return
		case err := <-repair.result:
			repair.ended(err, gs.Now())
			continue
		case <-timer.C:
		}
		res, mirrors := gs.checkDisks(ctx, x, r)
		if ctx.Err() != nil {
			return
		}
		gs.Losses.unanswered.record(r, res, gs.Now())
		is, fresh := watch.judge(res)
		if watch.doubt == 1 {
			timer.Reset(vgLookAgain)
		} else {
			timer.Reset(vgLookEvery)
		}
		if res.Status == executor.Unknown {
			continue
		}
		if is == vgWell {
			repair.err = nil
		}
		if version := gs.View().DefinitionVersion; is == vgWell && version != guarded {
			guarded = version
			gs.guardMounts(ctx, r)
		}
		found := findingsOf(r, gs.Name(), is, res, mirrors, repair.err)
		if found.generation = generation; is != vgLost {
			found.general = append(found.general, unmounted.concerns(ctx, gs, r)...)
		}
		gs.OnLoop(func() {
			gs.vgConcerns.record(r.Name, found)
			if fresh {
				gs.gotVGEvent(vgEvent{group: r.Group, generation: generation, vg: r.VolumeGroup.VolumeGroup, is: is, sentence: resources.SentenceOf(res)})
			}
		})
		if keeps && res.Status == executor.Degraded && res.Err == nil {
			repair.begin(gs.Now(), func() error { return gs.repairMirrors(ctx, keeper, r, generation) })
		}
	}
}

// checkDisks checks a volume group once.
func (gs *Groups) checkDisks(ctx context.Context, x executor.Watcher, r executor.Resource) (executor.Result, executor.MirrorState) {
	if err := gs.needs.Worker.Blocked(r); err != nil {
		return executor.Result{Status: executor.Unknown, Err: err}, executor.MirrorState{}
	}
	ctx, cancel := iostall.WithTimeout(ctx, vgLookLimit)
	defer cancel()
	gs.needs.Metrics.ExecutorRun("method")
	if keeper, ok := x.(executor.MirrorKeeper); ok {
		return keeper.CheckMirrors(ctx, r)
	}
	return x.Monitor(ctx, r, 0), executor.MirrorState{}
}

// gotVGEvent records the event in the history, and acts on a loss.
func (gs *Groups) gotVGEvent(e vgEvent) {
	g := gs.Get(e.group)
	w := g.Watch
	if w == nil || w.Generation != e.generation || w.suspended {
		return
	}
	gs.Shared.StatusChanged()
	event, reset, then := vgConsequence(&e.vg, e.is)
	text := fmt.Sprintf("volume group %s of group %s on node %s: %s%s", e.vg.Name, e.group, gs.Name(), e.sentence, then)
	gs.Log().Warn(event, "group", e.group, "volume_group", e.vg.Name, "detail", e.sentence)
	gs.Submit(&state.Command{Note: &state.Note{Event: event, Node: gs.Name(), Group: e.group, Sentence: text}})
	switch {
	case e.is != vgLost:
	case reset:
		time.AfterFunc(vgResetPause, func() { gs.OnLoop(func() { gs.gotVGReset(e) }) })
	case !e.vg.Critical:
		w.Failed = e.sentence // the report makes the group move
	}
}

// vgConsequence returns the event for a volume group's health, whether the node must reset, and a clause that describes
// the action.
func vgConsequence(g *cluster.VolumeGroup, is vgHealth) (event string, reset bool, then string) {
	switch {
	case is == vgWell:
		return eventVGRestored, false, ""
	case is == vgDegraded:
		return eventVGDegraded, false, ""
	case !g.Critical:
		return eventVGLost, false, "; its group moves"
	case g.FailureAction == cluster.VolumeGroupNotify:
		return eventVGLost, false, "; it is critical, but its failure action is only to report"
	}
	return eventVGLost, true, "; it is critical: the node resets"
}

// gotVGReset resets the node after the loss of a critical volume group, if the group is still here. By now the event
// has reached the history.
func (gs *Groups) gotVGReset(e vgEvent) {
	if w := gs.Get(e.group).Watch; w != nil && w.Generation == e.generation {
		gs.needs.Watchdog.Reset("critical " + e.sentence)
	}
}
