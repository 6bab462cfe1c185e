package arming

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// keep maintains the connection to the deadman for ever, because the deadman may be replaced under a running agent.
func (wd *Watchdog) keep(ctx context.Context) {
	told := false
	g := wd.guard
	wd.Go(g.run)
	for ctx.Err() == nil {
		dm, with, err := wd.connect(ctx)
		if err != nil {
			if !told {
				told = true
				wd.Log().Warn("cannot reach the deadman, so this node cannot run groups", "error", err)
			}
			select {
			case <-ctx.Done():
			case <-time.After(100 * time.Millisecond):
			}
			continue
		}
		told = false
		if source, ok := dm.(eventSource); ok {
			done := dm.Done()
			wd.Go(func(ctx context.Context) { wd.reportPauses(ctx, source, done) })
		}
		dm = g.watch(dm, with)
		wd.OnLoop(func() { wd.gotDeadman(dm, with) })
		wd.needs.Requests.Carry(ctx, dm)
		wd.OnLoop(func() { wd.lostDeadman(dm) })
	}
}

// An eventSource reports the deadman's events. *deadman.Client implements it.
type eventSource interface{ Events() <-chan deadman.Event }

// EventPaused reports that a machine's clocks stood still for a while.
const EventPaused = "node_paused"

// reportPauses records this machine's pauses in the history, until the connection ends.
func (wd *Watchdog) reportPauses(ctx context.Context, dm eventSource, done <-chan struct{}) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-done:
			return
		case e := <-dm.Events():
			if e.Paused() {
				text := "node " + wd.Name() + " was paused and its clock has lost time; nobody has taken over, so it goes on"
				wd.Log().Warn(text)
				wd.Submit(&state.Command{Note: &state.Note{Event: EventPaused, Node: wd.Name(), Sentence: text}})
			}
		}
	}
}

func (wd *Watchdog) gotDeadman(dm Deadman, with deadman.Settings) {
	since := wd.Now()
	wd.dm, wd.busy = dm, false
	info := dm.Info()
	wd.armed, wd.warnings = info.Armed, info.Warnings
	wd.pacer.Connected(with, wd.describe())
	wd.shown.Store(&shown{dm, info.Warnings})
	if wd.armed {
		// Armed by an earlier agent: only requests made through this connection count.
		wd.armedAt, wd.arming = since, armingName(info)
		if last := dm.Status().Granted; last > info.ArmedAt {
			wd.inherited = last
		}
	}
	for _, w := range info.Warnings {
		wd.Log().Warn("deadman: " + w)
	}
	wd.Log().Info("connected to the deadman", "class", info.Class, "watchdog", info.Watchdog, "armed", info.Armed)
}

func (wd *Watchdog) lostDeadman(dm Deadman) {
	if wd.dm == dm {
		wd.dm, wd.busy = nil, false
		wd.shown.Store(&shown{nil, wd.warnings})
		wd.Log().Warn("lost the connection to the deadman")
	}
}

// SetArmed arms or disarms the deadman, in another goroutine.
func (wd *Watchdog) SetArmed(arm bool) {
	if arm {
		wd.Reconcile(wd.View(), wd.Now()) // changing the timings is quicker before arming
	}
	if wd.dm == nil || wd.busy {
		return
	}
	wd.busy = true
	dm := wd.dm
	wd.Go(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		var err error
		if arm {
			err = dm.Arm(ctx)
		} else {
			err = dm.Disarm(ctx)
		}
		at := wd.Now()
		wd.OnLoop(func() { wd.finishArming(dm, arm, err, at) })
	})
}

func (wd *Watchdog) finishArming(dm Deadman, arm bool, err error, at lease.Instant) {
	if wd.dm != dm {
		return
	}
	wd.busy = false
	if err != nil {
		wd.Log().Error("the deadman did not "+map[bool]string{true: "arm", false: "disarm"}[arm], "error", err)
		return
	}
	wd.armed, wd.inherited = arm, 0
	if arm {
		wd.armedAt, wd.arming = at, armingName(dm.Info())
		wd.Log().Info("the deadman is armed", "class", dm.Info().Class, "watchdog", dm.Info().Watchdog)
		return
	}
	wd.Log().Info("the deadman is disarmed")
}

// armingName identifies an arming, so that a later agent can recognise it.
func armingName(i deadman.Info) string { return fmt.Sprintf("%d-%d-%d", i.Pid, i.Started, i.ArmedAt) }

// follow picks up changes that the deadman made by itself: it disarms on a node that has started nothing.
func (wd *Watchdog) follow() {
	info := wd.dm.Info()
	if info.Armed == wd.armed {
		return
	}
	wd.armed = info.Armed
	if info.Armed {
		wd.armedAt, wd.arming = wd.Now(), armingName(info)
	}
	wd.Log().Info("the deadman has changed by itself", "armed", info.Armed)
}

// renewPause is the minimum time between two requests out of turn.
const renewPause = 30 * time.Millisecond

// AskForGrant requests a grant out of turn, at most once every renewPause.
func (wd *Watchdog) AskForGrant() {
	if wd.dm == nil {
		return
	}
	if now := wd.Now(); now.Sub(wd.renewedAt) > renewPause {
		wd.renewedAt = now
		wd.Renew()
	}
}

// Renew asks for a grant now.
func (wd *Watchdog) Renew() {
	if wd.dm != nil {
		wd.needs.Requests.Urgent()
		wd.dm.Renew()
	}
}

// CommitArmed commits the Armed fact for this arming.
func (wd *Watchdog) CommitArmed(view *state.State) {
	if wd.dm == nil {
		return
	}
	wd.proposeArmed(view, wd.pacer.Fact(wd.look(view, wd.Now())), 0)
}
