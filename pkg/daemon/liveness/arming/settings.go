package arming

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// This file makes the deadman's settings follow the cluster's timings, in the order that lease.Pacer prescribes.
//
// The last settings given are kept in a file. A daemon that restarts under an armed deadman cannot know yet what the
// log says, and must not give the deadman longer times than those in the log.

// settingsFile returns the path of the file with the settings that the deadman was given last.
func (wd *Watchdog) settingsFile() string { return filepath.Join(wd.needs.StateDir, "deadman.json") }

// lastSettings returns the settings in the file. The deadman may be armed with them, and its Armed fact covers them.
// Without a usable file it returns short settings, which are stored before they are given.
func (wd *Watchdog) lastSettings() (deadman.Settings, error) {
	wd.file.Lock()
	defer wd.file.Unlock()
	var s deadman.Settings
	_, err := durable.Load(wd.settingsFile(), member.RecordFormat, &s)
	if err == nil {
		err = errors.Join(s.Params.Validate()...)
	}
	if err == nil {
		return s, nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		wd.Log().Warn("cannot read the deadman's last settings; beginning with the profile's own", "file", wd.settingsFile(), "error", err)
	}
	s = short(deadman.Settings{Params: wd.Params(), Mode: wd.needs.Mode(wd.View())})
	return s, wd.saveSettings(s)
}

// short removes the tolerance from the settings, so that their lease is no longer than their profile's.
func short(s deadman.Settings) deadman.Settings {
	s.Params = s.Params.Short()
	return s
}

// connect gives the deadman its last settings. If its watchdog refuses them, as a different device may, it gets short
// ones; Reconcile then finds the device's longest timeout.
func (wd *Watchdog) connect(ctx context.Context) (Deadman, deadman.Settings, error) {
	with, err := wd.lastSettings()
	if err != nil {
		return nil, with, err
	}
	dm, err := wd.needs.Connect(ctx, with)
	if !deadman.DeviceRefused(err) || short(with) == with {
		return dm, with, err
	}
	with = short(with)
	if err = wd.saveSettings(with); err == nil {
		dm, err = wd.needs.Connect(ctx, with)
	}
	return dm, with, err
}

func (wd *Watchdog) saveSettings(s deadman.Settings) error {
	if err := durable.Save(wd.settingsFile(), member.RecordFormat, s); err != nil {
		return fmt.Errorf("store the deadman's settings: %w", err)
	}
	return nil
}

// Reconcile picks up changes that the deadman made by itself, and takes one step towards the cluster's timings and mode if
// one is needed. Call it only from the loop goroutine.
func (wd *Watchdog) Reconcile(view *state.State, now lease.Instant) {
	if wd.dm == nil || wd.busy {
		return
	}
	wd.follow()
	look := wd.look(view, now)
	switch step := wd.pacer.Next(look); {
	case step.Propose != nil:
		wd.proposeArmed(view, *step.Propose, step.Number)
	case step.Give != nil && now >= wd.retryAt:
		wd.updateDeadman(*step.Give)
	}
	wd.showTimings(view, look)
}

// look returns the pacer's input. The deadman must be connected.
func (wd *Watchdog) look(view *state.State, now lease.Instant) lease.Look {
	incarnation, caughtUp := wd.Shared.Incarnation, wd.Shared.CaughtUp
	l := lease.Look{Now: now, Want: deadman.Settings{Params: wd.Params(), Mode: wd.needs.Mode(view)}, Deadman: wd.describe(),
		Subject: lease.Subject{Node: wd.Name(), Incarnation: incarnation}, CaughtUp: caughtUp && wd.Shared.Defined != 0,
		Waived: view.Definition != nil && view.Definition.Settings.WaiveTimeProof}
	if self := view.Node(wd.Name()); self != nil {
		l.Logged, l.Number = self.Armed, self.ArmedNumber
		l.Current = self.Arming == wd.arming && self.Incarnation == incarnation
	}
	if wd.needs.Volume != nil {
		used := wd.needs.Volume.Used()
		l.Named, l.Volume = wd.needs.Volume.NamedLease(), used != nil && used.UUID != ""
	}
	return l
}

func (wd *Watchdog) describe() lease.Deadman {
	d := wd.dm.Info().Deadman()
	d.Armed = wd.armed
	return d
}

func (wd *Watchdog) proposeArmed(view *state.State, fact lease.Armed, number uint64) {
	c := &state.Command{Armed: &state.Armed{Fact: fact, Arming: wd.arming, Number: number}}
	if self := view.Node(wd.Name()); self != nil {
		c.Armed.After = new(self.Arming)
	}
	wd.Once("armed/"+wd.arming, c)
}

// updateDeadman gives the deadman new settings, in another goroutine.
func (wd *Watchdog) updateDeadman(s deadman.Settings) {
	wd.busy = true
	dm := wd.dm
	wd.Go(func(ctx context.Context) {
		err := wd.saveFor(dm, s)
		if err == nil {
			ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
			defer cancel()
			err = dm.Update(ctx, s)
		}
		wd.OnLoop(func() { wd.finishUpdate(dm, s, err) })
	})
}

// saveFor stores the settings unless the connection has ended. The next connection may have read the file by then, and
// the pacer would not know that a later daemon will find different settings there.
func (wd *Watchdog) saveFor(dm Deadman, s deadman.Settings) error {
	wd.file.Lock()
	defer wd.file.Unlock()
	select {
	case <-dm.Done():
		return deadman.ErrClosed
	default:
		return wd.saveSettings(s)
	}
}

func (wd *Watchdog) finishUpdate(dm Deadman, s deadman.Settings, err error) {
	if wd.dm != dm {
		return
	}
	wd.busy = false
	info := dm.Info()
	switch {
	case err == nil:
		wd.pacer.Gave(s, lease.Taken, info.Device)
		wd.Log().Info("the deadman uses the new timings", "profile", s.Params.Profile, "watchdog", info.Watchdog, "l_soft", s.Params.Soft, "mode", s.Mode)
	case deadman.DeviceRefused(err) && s.Params.Watchdog > info.Device:
		wd.pacer.Gave(s, lease.DeviceRefused, info.Device)
		wd.retryAt = wd.Now().Add(refusedPause)
		wd.Log().Info("the watchdog does not count so far; trying a shorter timeout", "asked", s.Params.Watchdog, "has", info.Device)
	default:
		wd.pacer.Gave(s, lease.NotKnown, info.Device)
		wd.retryAt = wd.Now().Add(time.Second)
		wd.Log().Error("the deadman did not accept the new timings", "error", err)
	}
}

// refusedPause keeps a device that refuses every timeout from keeping the loop busy.
const refusedPause = 50 * time.Millisecond

// Timings say how far the deadman has followed the cluster.
type Timings struct {
	InForce lease.Params // as confirmed by the deadman
	Wanted  lease.Params
	// Settled means that nothing is left to do, here or in the log. InForce is then shorter than Wanted only if the
	// watchdog supports no longer timeout.
	Settled bool
	Limited bool          // the watchdog has refused the requested timeout
	Unnamed bool          // a longer lease waits until the repository volume shows it
	Lease   time.Duration // the lease to show there
}

func (wd *Watchdog) showTimings(view *state.State, l lease.Look) {
	t := Timings{InForce: wd.pacer.Given().Params, Wanted: l.Want.Params, Settled: wd.pacer.Settled(l.Want), Lease: wd.pacer.Lease(l)}
	t.Limited, t.Unnamed = wd.pacer.Limited(l.Want), !t.Settled && wd.pacer.Unnamed(l)
	if wd.armed {
		t.Settled = t.Settled && l.Current && l.Logged != nil && *l.Logged == wd.pacer.Fact(l)
	}
	if old := wd.timings.Load(); old == nil || *old != t {
		shown := t // only a change allocates
		wd.timings.Store(&shown)
	}
	if !t.Unnamed {
		wd.namedAt = l.Now
	}
	var short []concern.Concern
	switch {
	case t.Limited && t.Settled && t.InForce.Bears() < state.Tolerance(view, ""):
		short = wd.shortLease(t, problem.LeaseTooShort)
	case t.Unnamed && wd.namedAt != 0 && l.Now.Sub(wd.namedAt) > unnamedLimit:
		short = wd.shortLease(t, problem.LeaseUnwritten)
	}
	if short != nil || wd.raised {
		wd.raised = short != nil
		wd.Concerns.Raise("lease", short)
	}
}

// unnamedLimit is how long a lease may wait for the repository volume before that is shown.
const unnamedLimit = 30 * time.Second

func (wd *Watchdog) shortLease(t Timings, kind *problem.Kind) []concern.Concern {
	return concern.Only(kind.About(wd.Name()).With("actual", t.InForce.Soft.String()).With("wanted", t.Wanted.Soft.String()).
		With("limit", t.InForce.Watchdog.String()).With("tolerance", t.InForce.Bears().Truncate(time.Second).String()))
}

// Timings returns the timings of the most recently connected deadman. Before the first connection it returns the
// cluster's, as not settled. It is safe for concurrent use.
func (wd *Watchdog) Timings() Timings {
	if t := wd.timings.Load(); t != nil {
		return *t
	}
	t := Timings{InForce: wd.Params(), Wanted: wd.Params(), Lease: wd.Params().Expiry()}
	if self := wd.View().Node(wd.Name()); self != nil && self.Armed != nil {
		t.Lease = max(t.Lease, self.Armed.Expiry())
	}
	return t
}
