package watchdog_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/deadmantest"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/fencing/watchdog"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// These tests run the kernel backend, the keeper, the client and the pacer's fact over each stand-in for a driver.

var (
	fast     = params(lease.Choice{Profile: "fast"})
	usual    = params(lease.Choice{Tolerance: lease.DefaultTolerance})
	switches = params(lease.Choice{Tolerance: lease.DefaultTolerance, Switches: true})
	longest  = params(lease.Choice{Tolerance: lease.MaxTolerance})
)

func params(c lease.Choice) lease.Params {
	p, err := c.Params()
	if err != nil {
		panic(err)
	}
	return p
}

// A node holds a group, and gets a grant only when the test gives one.
type node struct {
	t       *testing.T
	clock   deadmantest.Clock
	driver  *double
	deadman *deadmantest.Deadman
	client  *deadman.Client
	p       lease.Params
	granted time.Time // t_req of the newest grant that was taken
	asked   time.Time // t_req of the newest grant that the leader gave, from which it may count
}

// onNode runs f on an armed node. wrap may replace the device.
func onNode(t *testing.T, h habits, p lease.Params, wrap func(watchdog.Device) watchdog.Device, f func(*node)) {
	synctest.Test(t, func(t *testing.T) {
		n := &node{t: t, clock: deadmantest.Clock{Origin: time.Now()}, driver: newDouble(h), p: p}
		device := n.driver.device(t, false)
		if wrap != nil {
			device = wrap(device)
		}
		n.deadman = deadmantest.Start(deadmantest.Options{Clock: n.clock, Device: device})
		defer n.deadman.Close()
		var err error
		if n.client, err = n.deadman.Connect(t.Context(), n.settings()); err != nil {
			t.Fatal(err)
		}
		defer n.client.Close()
		if err := errors.Join(n.client.Arm(t.Context()), n.client.HoldsSomething(true)); err != nil {
			t.Fatal(err)
		}
		n.live(3)
		f(n)
	})
}

func (n *node) settings() deadman.Settings {
	return deadman.Settings{Params: n.p, Mode: lease.ModeReset}
}

// grant answers the next request after that time, and reports whether the deadman took the grant.
func (n *node) grant(age time.Duration) bool {
	synctest.Wait()
	for len(n.client.Requests()) > 0 {
		<-n.client.Requests()
	}
	r := <-n.client.Requests()
	n.asked = time.Now()
	if age > 0 && age < n.p.MaxAge { // a request out of turn follows, so that two pets come close together
		n.client.Renew()
		first, at := r, n.asked
		r = <-n.client.Requests()
		n.asked = time.Now()
		time.Sleep(time.Until(at.Add(age)))
		if err := n.client.Grant(first.Nonce, "", 0, 0); err != nil {
			n.t.Fatal(err)
		}
	}
	time.Sleep(time.Until(n.asked.Add(age)))
	if n.client.Grant(r.Nonce, "", 0, 0) != nil {
		return false
	}
	n.granted = n.asked
	return true
}

func (n *node) live(grants int) {
	n.t.Helper()
	for range grants {
		if !n.grant(0) {
			n.t.Fatal("the deadman refused a grant that came in time")
		}
	}
}

// fact returns the Armed fact that today's daemon commits.
func (n *node) fact() lease.Armed {
	var pacer lease.Pacer
	d := n.client.Info().Deadman()
	d.Armed = false // the deadman has confirmed these settings
	pacer.Connected(n.settings(), d)
	return pacer.Fact(lease.Look{Deadman: d})
}

// hang ends the deadman, so that only the device is left. It returns what is wrong with the moment of the reset.
func (n *node) hang(fact lease.Armed) error {
	n.deadman.Kill9()
	end := n.driver.end()
	if over := end.Add(n.p.Residue).Sub(n.asked.Add(fact.Expiry())); over > 0 {
		return fmt.Errorf("the node outlives the proof of its death by %v", over)
	}
	if lived := end.Sub(n.granted); lived <= n.p.Soft {
		return fmt.Errorf("the node is reset after %v, but it tolerates a blackout of %v and begins to stop after %v", lived, n.p.BearsBlackout(), n.p.Soft)
	}
	return nil
}

// hangs tries a hang with each of the timings, at each phase of the kernel's pets, after grants of each age. It returns
// the first fault.
func hangs(t *testing.T, h habits, wrap func(watchdog.Device) watchdog.Device, fact func(*node) lease.Armed, timings ...lease.Params) (fault error) {
	h.install(t, t.TempDir())
	for _, p := range timings {
		for _, age := range []time.Duration{0, p.MaxAge - ms, p.Hard * 2 / 5} {
			for phase := range 1 + int(h.holdsBack/usual.Renew) {
				onNode(t, h, p, wrap, func(n *node) {
					n.live(phase)
					if age > p.MaxAge && h.controller {
						n.driver.change(func() { n.driver.refuses = 100 })
					}
					n.grant(age)
					if err := n.hang(fact(n)); err != nil && fault == nil {
						fault = fmt.Errorf("timeout %v, grant of age %v: %w", p.Watchdog, age, err)
					}
				})
			}
		}
	}
	return fault
}

func TestEachDriverResetsBetweenTheStopAndTheProof(t *testing.T) {
	for name, h := range driverHabits {
		t.Run(name, func(t *testing.T) {
			if err := hangs(t, h, nil, (*node).fact, fast, usual, switches, longest); err != nil {
				t.Error(err)
			}
		})
	}
}

// Each habit must break the promise if the deadman cannot see it. Otherwise the test above would show nothing.
func TestEachHabitDoesHarmIfUnknown(t *testing.T) {
	for name, h := range driverHabits {
		if h.pretimeout == 0 && h.holdsBack == 0 && h.second == 0 && !h.controller {
			continue
		}
		t.Run(name, func(t *testing.T) {
			h.hidden = true
			wrap := withNotes(wire.BySystem, wire.KnowsHabits)
			if h.pretimeout != 0 {
				wrap = nil
			}
			err := hangs(t, h, wrap, (*node).fact, fast, usual, switches, longest)
			if t.Log(err); err == nil {
				t.Error("nothing went wrong")
			}
		})
	}
}

// withNotes makes a device report only these notes.
func withNotes(notes ...wire.Note) func(watchdog.Device) watchdog.Device {
	return func(d watchdog.Device) watchdog.Device { return notedDevice{d, notes} }
}

type notedDevice struct {
	watchdog.Device
	notes []wire.Note
}

func (d notedDevice) Facts() (f watchdog.Facts) {
	for _, n := range d.notes {
		f.Warnings = append(f.Warnings, n.Warning())
	}
	return f
}

// Nobody knows when the device of such a deadman fires, so the others must not take over by time.
func TestDeadmanThatKnowsNoHabitsIsNotArmedAndProvesNothing(t *testing.T) {
	h := driverHabits["wdat_wdt 5.14"]
	h.install(t, t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		old := withNotes(wire.BySystem, wire.BearsPauses)(newDouble(h).device(t, false))
		dm := deadmantest.Start(deadmantest.Options{Clock: deadmantest.Clock{Origin: time.Now()}, Device: old})
		defer dm.Close()
		client, err := dm.Connect(t.Context(), deadman.Settings{Params: usual, Mode: lease.ModeReset})
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		if err := client.Arm(t.Context()); !errors.Is(err, deadman.ErrOutdated) {
			t.Errorf("arming it: %v", err)
		}
		if i := client.Info(); i.Armed || i.Class != lease.Process || !slices.Contains(i.Warnings, deadman.ErrOutdated.Error()) {
			t.Errorf("%+v", i)
		}
	})
}

func TestWhatEachDriverAddsToATakeover(t *testing.T) {
	for name, adds := range map[string]time.Duration{
		"softdog": 0, "hpwdt": 0, "IPMI": 0, "wdat_wdt": 0, "i6300esb in QEMU": 140 * ms, "wdat_wdt 5.14": 2400 * ms, "diag288": 8 * time.Second,
	} {
		h := driverHabits[name]
		h.install(t, t.TempDir())
		onNode(t, h, usual, nil, func(n *node) {
			fact := n.fact()
			if got := fact.Watchdog + fact.Residue - usual.Watchdog - usual.Residue; got != adds {
				t.Errorf("%s adds %v, want %v", name, got, adds)
			}
			if takes := n.grant(2 * time.Second); takes == (name == "IPMI" || name == "diag288") {
				t.Errorf("%s takes a late grant: %t", name, takes)
			}
		})
	}
}

// update gives the armed node new timings, and reports whether the deadman confirmed them.
func (n *node) update(p lease.Params) bool {
	done := make(chan error, 1)
	go func() { done <- n.client.Update(n.t.Context(), deadman.Settings{Params: p, Mode: lease.ModeReset}) }()
	n.grant(0)
	if <-done != nil {
		return false
	}
	n.p = p
	return true
}

func TestEachDriverFollowsNewTimings(t *testing.T) {
	for name, h := range driverHabits {
		h.install(t, t.TempDir())
		for _, c := range []struct{ from, to lease.Params }{{usual, switches}, {switches, usual}} {
			onNode(t, h, c.from, nil, func(n *node) {
				n.live(20)
				if h.controller {
					n.driver.change(func() { n.driver.refuses = 1 })
				}
				if !n.update(c.to) {
					t.Errorf("%s refuses %v", name, c.to.Watchdog)
				}
				if err := n.hang(n.fact()); err != nil {
					t.Errorf("%s, from %v to %v: %v", name, c.from.Watchdog, c.to.Watchdog, err)
				}
			})
		}
	}
}

func TestBusyControllerConfirmsNoShorterTimeout(t *testing.T) {
	h := driverHabits["IPMI"]
	h.install(t, t.TempDir())
	onNode(t, h, switches, nil, func(n *node) {
		n.driver.change(func() { n.driver.busy = true })
		if n.update(usual) {
			t.Error("the deadman confirmed a timeout that the controller has refused")
		}
		if shown, _ := n.driver.device(t, true).Timeout(); shown != switches.Watchdog {
			t.Errorf("a successor would read %v", shown)
		}
		n.driver.change(func() { n.driver.busy = false })
		n.live(1)
		if !n.update(usual) {
			t.Error("the timeout is still refused")
		}
		if err := n.hang(n.fact()); err != nil {
			t.Error(err)
		}
	})
}

// Ending a pretimeout pets, and a successor may not do that without a grant.
func TestSuccessorEndsThePretimeoutWithItsFirstPet(t *testing.T) {
	h := driverHabits["hpwdt"]
	h.install(t, t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		d := newDouble(h)
		before := d.end()
		time.Sleep(time.Second)
		device := d.device(t, true)
		if _, err := device.Timeout(); err != nil || !d.end().Equal(before) {
			t.Errorf("taking over has moved the reset by %v: %v", d.end().Sub(before), err)
		}
		if err := device.Pet(); err != nil || time.Until(d.end()) != 30*time.Second {
			t.Errorf("after a pet the machine has %v left: %v", time.Until(d.end()), err)
		}
	})
}

func TestPretimeoutThatStaysIsReported(t *testing.T) {
	h := habits{identity: "Spreadtrum Watchdog Timer", pretimeout: 3, keeps: true}
	h.install(t, t.TempDir())
	onNode(t, h, usual, nil, func(n *node) {
		if i := n.client.Info(); !slices.Contains(i.Reported, wire.Pretimeout.Warning()) {
			t.Errorf("warnings %q", i.Warnings)
		}
	})
}

// A timeout that is shorter than the kernel's delay would reset a node that gets every grant.
func TestNoDriverResetsAHealthyNode(t *testing.T) {
	for name, h := range driverHabits {
		h.install(t, t.TempDir())
		onNode(t, h, fast, nil, func(n *node) {
			n.live(50)
			if early := time.Since(n.driver.end()); early >= 0 {
				t.Errorf("%s has reset the node %v ago", name, early)
			}
		})
	}
}
