package watchdog

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/deadman"
	"github.com/holdfast-ha/holdfast/pkg/durable"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
)

// The deadman's settings follow the cluster's timings here, in the order that lease.Pacer says.
//
// The last settings given are kept in a file: a daemon that comes back under an arming cannot know yet what the log
// says, and must not give the deadman longer times than those that the log holds.

// settingsFile holds the settings that the deadman was given last.
func (m *Watchdog) settingsFile() string { return filepath.Join(m.needs.StateDir, "deadman.json") }

// lastSettings are those of the file. The deadman may be armed with them, and its Armed fact covers them. Without a
// usable file they are short ones, which are stored before they are given.
func (m *Watchdog) lastSettings() (deadman.Settings, error) {
	m.file.Lock()
	defer m.file.Unlock()
	var s deadman.Settings
	_, err := durable.Load(m.settingsFile(), member.RecordFormat, &s)
	if err == nil {
		err = errors.Join(s.Params.Validate()...)
	}
	if err == nil {
		return s, nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		m.Log().Warn("cannot read the deadman's last settings; beginning with the profile's own", "file", m.settingsFile(), "error", err)
	}
	s = short(deadman.Settings{Params: m.Params(), Mode: m.needs.Mode(m.View())})
	return s, m.saveSettings(s)
}

// short takes the tolerance out of the settings: their lease is no longer than that of their profile.
func short(s deadman.Settings) deadman.Settings {
	s.Params = s.Params.Short()
	return s
}

// connect gives the deadman its last settings. If its watchdog refuses them, as another device may, it gets short
// ones; Tend then finds out how far the device counts.
func (m *Watchdog) connect(ctx context.Context) (Deadman, deadman.Settings, error) {
	with, err := m.lastSettings()
	if err != nil {
		return nil, with, err
	}
	dm, err := m.needs.Connect(ctx, with)
	if !deadman.DeviceRefused(err) || short(with) == with {
		return dm, with, err
	}
	with = short(with)
	if err = m.saveSettings(with); err == nil {
		dm, err = m.needs.Connect(ctx, with)
	}
	return dm, with, err
}

func (m *Watchdog) saveSettings(s deadman.Settings) error {
	if err := durable.Save(m.settingsFile(), member.RecordFormat, s); err != nil {
		return fmt.Errorf("store the deadman's settings: %w", err)
	}
	return nil
}

// Tend takes over what the deadman has done by itself, and makes one step towards the cluster's timings and mode, if
// there is one to make. Of the loop.
func (m *Watchdog) Reconcile(view *state.State, now lease.Instant) {
	if m.dm == nil || m.busy {
		return
	}
	m.follow()
	look := m.look(view, now)
	switch step := m.pacer.Next(look); {
	case step.Propose != nil:
		m.proposeArmed(view, *step.Propose, step.Number)
	case step.Give != nil && now >= m.retryAt:
		m.updateDeadman(*step.Give)
	}
	m.showTimings(view, look)
}

// look is what the pacer must know. The deadman is connected.
func (m *Watchdog) look(view *state.State, now lease.Instant) lease.Look {
	incarnation, caughtUp := m.Shared.Incarnation, m.Shared.CaughtUp
	l := lease.Look{Now: now, Want: deadman.Settings{Params: m.Params(), Mode: m.needs.Mode(view)}, Deadman: m.describe(),
		Subject: lease.Subject{Node: m.Name(), Incarnation: incarnation}, CaughtUp: caughtUp && m.Shared.Defined != 0,
		Waived: view.Definition != nil && view.Definition.Settings.WaiveTimeProof, Numbers: state.NumbersFacts(view)}
	if self := view.Node(m.Name()); self != nil {
		l.Logged, l.Number = self.Armed, self.ArmedNumber
		l.Current = self.Arming == m.arming && self.Incarnation == incarnation
	}
	if m.needs.Volume != nil {
		used := m.needs.Volume.Used()
		l.Named, l.Volume = m.needs.Volume.NamedLease(), used != nil && used.UUID != ""
	}
	return l
}

func (m *Watchdog) describe() lease.Deadman {
	info := m.dm.Info()
	return lease.Deadman{Armed: m.armed, Class: info.Class, Device: info.Device, Counted: info.Watchdog}
}

func (m *Watchdog) proposeArmed(view *state.State, fact lease.Armed, number uint64) {
	c := &state.Command{Armed: &state.Armed{Fact: fact, Arming: m.arming, Number: number}}
	if view.Node(m.Name()) != nil {
		newest := view.Node(m.Name()).Arming
		if c.Armed.After = &newest; len(view.BehindFormat(c.Needs())) > 0 {
			c.Armed.After = nil // a daemon that does not know it would judge the fact otherwise
		}
	}
	m.Once("armed/"+m.arming, c)
}

// updateDeadman gives the deadman other settings, beside the loop.
func (m *Watchdog) updateDeadman(s deadman.Settings) {
	m.busy = true
	dm := m.dm
	m.Go(func(ctx context.Context) {
		err := m.saveFor(dm, s)
		if err == nil {
			ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
			defer cancel()
			err = dm.Update(ctx, s)
		}
		m.OnLoop(func() { m.finishUpdate(dm, s, err) })
	})
}

// saveFor stores the settings unless the connection has ended: the next one may have read the file by then, and the
// pacer would not know that a later daemon finds others there.
func (m *Watchdog) saveFor(dm Deadman, s deadman.Settings) error {
	m.file.Lock()
	defer m.file.Unlock()
	select {
	case <-dm.Done():
		return deadman.ErrClosed
	default:
		return m.saveSettings(s)
	}
}

func (m *Watchdog) finishUpdate(dm Deadman, s deadman.Settings, err error) {
	if m.dm != dm {
		return
	}
	m.busy = false
	info := dm.Info()
	switch {
	case err == nil:
		m.pacer.Gave(s, lease.Taken, info.Device)
		m.Log().Info("the deadman uses the new timings", "profile", s.Params.Profile, "watchdog", info.Watchdog, "l_soft", s.Params.Soft, "mode", s.Mode)
	case deadman.DeviceRefused(err) && s.Params.Watchdog > info.Device:
		m.pacer.Gave(s, lease.DeviceRefused, info.Device)
		m.retryAt = m.Now().Add(refusedPause)
		m.Log().Info("the watchdog does not count so far; trying a shorter timeout", "asked", s.Params.Watchdog, "has", info.Device)
	default:
		m.pacer.Gave(s, lease.NotKnown, info.Device)
		m.retryAt = m.Now().Add(time.Second)
		m.Log().Error("the deadman did not accept the new timings", "error", err)
	}
}

// refusedPause keeps a device that refuses every timeout from keeping the loop busy.
const refusedPause = 50 * time.Millisecond

// Timings say how far the deadman has followed the cluster.
type Timings struct {
	InForce lease.Params // what the deadman has confirmed
	Wanted  lease.Params
	// Settled says that nothing is left to do, in the log either. InForce is shorter than Wanted then only if the
	// watchdog cannot count further.
	Settled bool
	Limited bool          // the watchdog has refused the timeout that is wanted
	Unnamed bool          // a longer lease waits until the repository volume shows it
	Lease   time.Duration // what is to be named there
}

func (m *Watchdog) showTimings(view *state.State, l lease.Look) {
	t := Timings{InForce: m.pacer.Given().Params, Wanted: l.Want.Params, Settled: m.pacer.Settled(l.Want), Lease: m.pacer.Lease(l)}
	t.Limited, t.Unnamed = m.pacer.Limited(l.Want), !t.Settled && m.pacer.Unnamed(l)
	if m.armed && l.Numbers {
		t.Settled = t.Settled && l.Current && l.Logged != nil && *l.Logged == m.pacer.Fact(l)
	}
	if old := m.timings.Load(); old == nil || *old != t {
		shown := t // only a change allocates
		m.timings.Store(&shown)
	}
	if !t.Unnamed {
		m.namedAt = l.Now
	}
	var short []concern.Concern
	switch {
	case t.Limited && t.Settled && t.InForce.Bears() < state.Tolerance(view, ""):
		short = m.shortLease(t, fmt.Sprintf("its watchdog counts no further than %v", t.InForce.Watchdog), "use another watchdog, or accept this",
			fmt.Sprintf("clmgr modify cluster TOLERANCE=%v", t.InForce.Bears().Truncate(time.Second)))
	case t.Unnamed && m.namedAt != 0 && l.Now.Sub(m.namedAt) > unnamedLimit:
		short = m.shortLease(t, "it cannot write its longer lease on the repository volume", "look at the volume", "clmgr query repository")
	}
	if short != nil || m.raised {
		m.raised = short != nil
		m.Concerns.Raise("lease", short)
	}
}

// unnamedLimit is how long a lease may wait for the repository volume before that is shown.
const unnamedLimit = 30 * time.Second

func (m *Watchdog) shortLease(t Timings, why, advice, command string) []concern.Concern {
	return []concern.Concern{{Code: "lease_too_short", Class: "node", Object: m.Name(), Why: why, Advice: advice, Command: command,
		What: fmt.Sprintf("the lease of node %s lasts %v instead of %v", m.Name(), t.InForce.Soft, t.Wanted.Soft)}}
}

// Timings are those of the deadman that was connected last; before the first, the cluster's, and not settled. Any
// goroutine.
func (m *Watchdog) Timings() Timings {
	if t := m.timings.Load(); t != nil {
		return *t
	}
	t := Timings{InForce: m.Params(), Wanted: m.Params(), Lease: m.Params().Expiry()}
	if self := m.View().Node(m.Name()); self != nil && self.Armed != nil {
		t.Lease = max(t.Lease, self.Armed.Expiry())
	}
	return t
}
