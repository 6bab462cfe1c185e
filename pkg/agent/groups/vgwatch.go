package groups

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/resources"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/stall"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// The volume groups of a group that runs here are looked at: a disk that is missing is told, and a volume group that is lost - its
// data are incomplete, or it was closed - is the failure of its group. What happens then is the definition's: the group moves, or for a
// critical one the node resets, or it is told and nothing else.

const (
	vgLookEvery  = 10 * time.Second // LVM and lsvg read the disks for an answer
	vgLookAgain  = 2 * time.Second  // after a first look that finds it lost
	vgLookLimit  = 30 * time.Second
	vgResetPause = time.Second // what the history gets to hear of it before the node resets
)

// Events of volume groups.
const (
	eventVGDegraded = "vg_degraded"
	eventVGLost     = "vg_lost"
	eventVGRestored = "vg_restored"
)

// vgHealth is how a volume group is.
type vgHealth int

const (
	vgWell vgHealth = iota
	vgDegraded
	vgLost
)

// A vgWatch judges the looks at one volume group.
type vgWatch struct {
	is    vgHealth
	doubt int // looks in a row that found it lost
}

// judge takes a look, and says what is so and whether that is new. A look that saw nothing changes nothing; a loss counts when two looks in
// a row find it, because a path to a disk that comes back within moments costs nothing.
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

// vgEvent is what has become of a volume group, on its way to the loop.
type vgEvent struct {
	group      string
	generation uint64
	vg         cluster.VolumeGroup
	is         vgHealth
	sentence   string
}

// A vgWatcher looks at one volume group until it is stopped.
type vgWatcher struct {
	cancel context.CancelFunc
	done   chan struct{}
}

// Stop ends the watcher, and waits for a look that is under way.
func (w *vgWatcher) Stop() {
	w.cancel()
	<-w.done
}

// watchVolumeGroup begins to look at a volume group; nil: its executor has no more to say than a probe.
func (gs *Groups) watchVolumeGroup(r executor.Resource, generation uint64) *vgWatcher {
	x, ok := gs.needs.Executors[r.Kind].(executor.Watcher)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithCancel(gs.Context())
	w := &vgWatcher{cancel: cancel, done: make(chan struct{})}
	gs.Go(func(context.Context) {
		defer close(w.done)
		var watch vgWatch
		pause := vgLookEvery
		for {
			timer := time.NewTimer(pause)
			select {
			case <-ctx.Done():
				timer.Stop()
				return
			case <-timer.C:
			}
			if gs.needs.Worker.Blocked(r) != nil {
				continue
			}
			look, end := stall.WithTimeout(ctx, vgLookLimit)
			res := x.Monitor(look, r, 0)
			end()
			if ctx.Err() != nil {
				return
			}
			gs.needs.Metrics.ExecutorRun("method")
			pause = vgLookEvery
			is, fresh := watch.judge(res)
			if watch.doubt == 1 {
				pause = vgLookAgain
			}
			if fresh {
				e := vgEvent{group: r.Group, generation: generation, vg: r.VolumeGroup.VolumeGroup, is: is, sentence: resources.SentenceOf(res)}
				gs.OnLoop(func() { gs.gotVGEvent(e) })
			}
		}
	})
	return w
}

// gotVGEvent puts it into the history, and does what is to be done about a loss.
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

// vgConsequence is the event of a volume group's health, whether the node resets for it, and a clause that says what will be done.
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

// gotVGReset resets the node for a critical volume group's loss, of which the history has heard by now, if the group is still here.
func (gs *Groups) gotVGReset(e vgEvent) {
	if w := gs.Get(e.group).Watch; w != nil && w.Generation == e.generation {
		gs.needs.Watchdog.Reset("critical " + e.sentence)
	}
}
