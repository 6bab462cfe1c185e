package watchdog

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/deadman"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// keep holds the connection to the deadman, for ever: the deadman may be replaced under a running agent.
func (m *Watchdog) keep(ctx context.Context) {
	told := false
	g := m.guard
	m.Go(g.run)
	for ctx.Err() == nil {
		dm, with, err := m.connect(ctx)
		if err != nil {
			if !told {
				told = true
				m.Log().Warn("cannot reach the deadman, so this node cannot run groups", "error", err)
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
			m.Go(func(ctx context.Context) { m.reportPauses(ctx, source, done) })
		}
		dm = g.watch(dm, with)
		m.OnLoop(func() { m.gotDeadman(dm, with) })
		m.needs.Requests.Carry(ctx, dm)
		m.OnLoop(func() { m.lostDeadman(dm) })
	}
}

// An eventSource tells what happens in the deadman; *deadman.Client is one.
type eventSource interface{ Events() <-chan deadman.Event }

// EventPaused tells of a machine whose clocks stood still for a while.
const EventPaused = "node_paused"

// reportPauses brings pauses of this machine into the history, until the connection ends.
func (m *Watchdog) reportPauses(ctx context.Context, dm eventSource, done <-chan struct{}) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-done:
			return
		case e := <-dm.Events():
			if e.Paused() {
				text := "node " + m.Name() + " was paused and its clock has lost time; nobody has taken over, so it goes on"
				m.Log().Warn(text)
				m.Submit(&state.Command{Note: &state.Note{Event: EventPaused, Node: m.Name(), Sentence: text}})
			}
		}
	}
}

func (m *Watchdog) gotDeadman(dm Deadman, with deadman.Settings) {
	since := m.Now()
	m.dm, m.busy = dm, false
	info := dm.Info()
	m.armed, m.warnings = info.Armed, info.Warnings
	m.pacer.Connected(with, m.describe())
	m.shown.Store(&shown{dm, info.Warnings})
	if m.armed {
		// Armed by an earlier agent: only requests made through this connection count.
		m.armedAt, m.arming = since, armingName(info)
	}
	for _, w := range info.Warnings {
		m.Log().Warn("deadman: " + w)
	}
	m.Log().Info("connected to the deadman", "class", info.Class, "watchdog", info.Watchdog, "armed", info.Armed)
}

func (m *Watchdog) lostDeadman(dm Deadman) {
	if m.dm == dm {
		m.dm, m.busy = nil, false
		m.shown.Store(&shown{nil, m.warnings})
		m.Log().Warn("lost the connection to the deadman")
	}
}

// SetArmed arms or disarms, beside the loop.
func (m *Watchdog) SetArmed(arm bool) {
	if arm {
		m.Reconcile(m.View(), m.Now()) // other timings are quicker to give before the arming
	}
	if m.dm == nil || m.busy {
		return
	}
	m.busy = true
	dm := m.dm
	m.Go(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		var err error
		if arm {
			err = dm.Arm(ctx)
		} else {
			err = dm.Disarm(ctx)
		}
		at := m.Now()
		m.OnLoop(func() { m.finishArming(dm, arm, err, at) })
	})
}

func (m *Watchdog) finishArming(dm Deadman, arm bool, err error, at lease.Instant) {
	if m.dm != dm {
		return
	}
	m.busy = false
	if err != nil {
		m.Log().Error("the deadman did not "+map[bool]string{true: "arm", false: "disarm"}[arm], "error", err)
		return
	}
	m.armed = arm
	if arm {
		m.armedAt, m.arming = at, armingName(dm.Info())
		m.Log().Info("the deadman is armed", "class", dm.Info().Class, "watchdog", dm.Info().Watchdog)
		return
	}
	m.Log().Info("the deadman is disarmed")
}

// armingName names an arming so that an agent which comes later knows it again.
func armingName(i deadman.Info) string { return fmt.Sprintf("%d-%d-%d", i.Pid, i.Started, i.ArmedAt) }

// follow takes over what the deadman has done by itself: it disarms a node that has started nothing.
func (m *Watchdog) follow() {
	info := m.dm.Info()
	if info.Armed == m.armed {
		return
	}
	m.armed = info.Armed
	if info.Armed {
		m.armedAt, m.arming = m.Now(), armingName(info)
	}
	m.Log().Info("the deadman has changed by itself", "armed", info.Armed)
}

// renewPause is the least time between two requests out of turn.
const renewPause = 30 * time.Millisecond

// AskForGrant asks out of turn, but not again within renewPause.
func (m *Watchdog) AskForGrant() {
	if m.dm == nil {
		return
	}
	if now := m.Now(); now.Sub(m.renewedAt) > renewPause {
		m.renewedAt = now
		m.Renew()
	}
}

// Renew asks for a grant now.
func (m *Watchdog) Renew() {
	if m.dm != nil {
		m.needs.Requests.Urgent()
		m.dm.Renew()
	}
}

// CommitArmed brings this arming's fact into the log.
func (m *Watchdog) CommitArmed(view *state.State) {
	if m.dm == nil {
		return
	}
	m.proposeArmed(view, m.pacer.Fact(m.look(view, m.Now())), 0)
}
