package sim

import (
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// This file models the deadman's connection and the newest lease (pkg/daemon/liveness/arming).

// settingsNow returns the settings to connect with, as watchdog.lastSettings does. They are the last ones given to the
// deadman, because it may be armed (possibly by taking over from its predecessor) and the Armed fact refers to them
// (attack A4).
func (a *agent) settingsNow() deadman.Settings {
	d, want := &a.n.disk, deadman.Settings{Params: a.params, Mode: deadmanMode(a.view())}
	switch {
	case a.w.bug.is(BugSettings):
		want.Params = state.Timings(a.w.newest, a.name)
		want.Mode = deadmanMode(a.w.newest)
		d.given = want
	case d.given.Mode == "":
		d.given = short(want)
	}
	return d.given
}

func short(s deadman.Settings) deadman.Settings {
	s.Params = s.Params.Short()
	return s
}

func (a *agent) keepDeadman() {
	a.connect(a.settingsNow(), func(l *link) {
		if l == nil {
			a.keepDeadman()
			return
		}
		a.mail(func() { a.gotDeadman(l) })
	})
}

func (a *agent) gotDeadman(l *link) {
	if !l.alive {
		a.keepDeadman()
		return
	}
	a.dm, a.dmBusy = l, false
	a.w.trap(a.n, "connected")
	info := l.info()
	a.armed = info.Armed
	a.pacer.Connected(l.settled, a.pacerLook(a.view()).Deadman)
	if a.armed { // armed by an earlier agent; only requests on this connection count
		a.armedAt, a.arming = a.now(), armingName(info)
	}
}

func (a *agent) lostDeadman(l *link) {
	if a.dm == l {
		a.dm, a.dmBusy = nil, false
		a.keepDeadman()
	}
}

func armingName(i deadman.Info) string { return fmt.Sprintf("%d-%d-%d", i.Pid, i.Started, i.ArmedAt) }

func (a *agent) setArmed(arm bool) {
	kind := wire.Disarm
	if arm {
		kind = wire.Arm
		a.reconcileDeadman(a.view())
	}
	if l := a.dm; l != nil && !a.dmBusy {
		a.dmBusy = true
		l.call(wire.Message{Kind: kind}, func(err string) {
			at := a.now()
			a.mail(func() { a.finishDeadman(l, arm, err, at) })
		})
	}
}

// reconcileDeadman takes one step towards the cluster's timings, in the order given by the product's lease.Pacer.
func (a *agent) reconcileDeadman(v *state.State) {
	if a.dm == nil || a.dmBusy {
		return
	}
	if info := a.dm.info(); info.Armed != a.armed { // the deadman disarms by itself if the node has started nothing
		a.armed, a.armedAt, a.arming = info.Armed, a.now(), armingName(info)
	}
	switch step := a.pacer.Next(a.pacerLook(v)); {
	case step.Propose != nil:
		a.proposeArmed(v, *step.Propose, step.Number)
	case step.Give != nil && a.now() >= a.giveAt:
		a.give(a.dm, *step.Give)
	}
}

func (a *agent) pacerLook(v *state.State) lease.Look {
	info := a.dm.info()
	l := lease.Look{Now: a.now(), Want: deadman.Settings{Params: a.params, Mode: deadmanMode(v)}, CaughtUp: a.caughtUp,
		Deadman: lease.Deadman{Armed: a.armed, Class: info.Class, Device: info.Device, Counted: info.Watchdog},
		Subject: lease.Subject{Node: a.name, Incarnation: a.incarnation}}
	if a.w.bug.is(BugClassProcess) {
		l.Deadman.Class = lease.Independent
	}
	if n := v.Node(a.name); n != nil {
		l.Logged, l.Number, l.Current = n.Armed, n.ArmedNumber, n.Arming == a.arming && n.Incarnation == a.incarnation
	}
	return l
}

func (a *agent) proposeArmed(v *state.State, fact lease.Armed, number uint64) {
	newest := v.Node(a.name).Arming
	if l := v.Node(a.name).Armed; l != nil && fact.Earlier(*l) && !a.reporting["armed/"+a.arming] {
		a.w.trap(a.n, "shorter fact")
	}
	a.once("armed/"+a.arming, &state.Command{Armed: &state.Armed{Fact: fact, Arming: a.arming, Number: number, After: &newest}})
}

func (a *agent) give(l *link, s deadman.Settings) {
	a.dmBusy, a.n.disk.given = true, s
	l.ask(wire.Message{Kind: wire.Hello, Settings: onWire(s)}, 5*time.Second, func(ok bool, code wire.Code) {
		a.mail(func() {
			if a.dm != l {
				return
			}
			outcome, device := lease.NotKnown, l.info().Device
			switch {
			case ok && code == wire.OK:
				outcome, l.settled = lease.Taken, s
				a.m.residue = min(a.m.residue, s.Params.Residue)
			case ok && (code == wire.DeviceFailed || code == wire.ShortWatchdog) && s.Params.Watchdog > device:
				outcome = lease.DeviceRefused
			}
			if a.dmBusy = false; outcome != lease.Taken {
				a.giveAt = a.now().Add(pace)
			}
			a.pacer.Gave(s, outcome, device)
		})
	})
}

func (a *agent) finishDeadman(l *link, arm bool, err string, at lease.Instant) {
	if a.dm != l {
		return
	}
	if err != "" { // retry after a pause, because an immediate retry would be refused again
		a.w.post(a.p, pace, "deadman refused", func() {
			if a.dm == l {
				a.dmBusy = false
			}
		})
		return
	}
	a.dmBusy = false
	a.armed = arm
	if !arm {
		return
	}
	a.armedAt, a.arming, a.m.residue = at, armingName(l.info()), a.pacer.Given().Params.Residue
}

func (a *agent) gotGrant(g *lease.Grant, requested lease.Instant) {
	a.unknown = false
	a.requested = max(a.requested, requested)
	if g.Newer(a.grant) {
		a.grant, a.listAt = g, requested
	}
}

func (a *agent) softLimit() time.Duration {
	if a.armed {
		return a.pacer.Given().Params.Soft
	}
	return a.params.Soft
}

func (a *agent) softExpired(now lease.Instant) bool {
	return a.armed && now.Sub(max(a.requested, a.armedAt)) >= a.softLimit()
}
