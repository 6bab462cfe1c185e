package keeper

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

var patient = wire.Settings{Watchdog: 8000 * ms, Hard: 7900 * ms, MaxAge: 500 * ms, Margin: 100 * ms, Renew: 500 * ms}

// armedPatiently returns a node that runs something, and whose deadman has just made a request.
func armedPatiently(t *testing.T, without Rule, granule time.Duration) *rig {
	r := newRig(t, without).arm()
	r.granule = granule
	r.hello(patient)
	for range 3 {
		r.pass(patient.Renew)
		r.send(wire.Message{Kind: wire.Renew})
		r.pass(minAsk)
		r.must(r.grant(r.newest()))
	}
	for asked := len(r.requests); len(r.requests) == asked; {
		r.pass(ms)
	}
	return r
}

// Even a pet at the last moment that the kill timer allows makes the watchdog fire by t_req + A + p + W.
func TestLateGrantKeepsTheSum(t *testing.T) {
	for _, c := range []struct {
		name            string
		without         Rule
		granule         time.Duration
		takes, overruns bool
	}{
		{"a device that counts seconds", 0, time.Second, true, false},
		{"a device that rounds up", 0, 4 * time.Second, false, false},
		{"planted: the timeout stays", RuleShorter, time.Second, true, true},
		{"planted: the device is not tried", RuleTrial, 4 * time.Second, true, true},
	} {
		takes, overruns := false, false
		for age := patient.MaxAge; age < 7*time.Second; age += 70 * ms {
			r := armedPatiently(t, c.without, c.granule)
			req := r.newest()
			r.pass(age)
			takes = r.grant(req) == wire.OK || takes
			fires := r.kills[len(r.kills)-1].Add(r.timeout)
			overruns = overruns || fires > req.At.Add(patient.MaxAge+patient.Margin+patient.Watchdog)
		}
		expect(t, takes == c.takes && overruns == c.overruns, "%s: takes late grants: %t, overruns: %t", c.name, takes, overruns)
	}
}

// afterLateGrant returns a rig that has just taken a grant two seconds late.
func afterLateGrant(t *testing.T) (*rig, wire.Message) {
	r := armedPatiently(t, 0, time.Second)
	req := r.newest()
	r.pass(2 * time.Second)
	r.must(r.grant(req))
	expect(t, r.timeout == 6*time.Second && r.k.State().Watchdog == patient.Watchdog, "device %v, reported %v", r.timeout, r.k.State().Watchdog)
	return r, req
}

func TestLateLeaseCountsFromItsRequest(t *testing.T) {
	r, req := afterLateGrant(t)
	r.pass(req.At.Add(patient.Hard).Sub(r.now) - ms)
	expect(t, len(r.resets) == 0, "the grant did not renew the lease")
	r.pass(ms)
	expect(t, len(r.resets) > 0, "no reset at L_hard")
}

func TestFullTimeoutReturns(t *testing.T) {
	r, _ := afterLateGrant(t)
	r.must(r.grant(r.newest()))
	expect(t, r.timeout == patient.Watchdog, "%v after a grant in time", r.timeout)
	r, _ = afterLateGrant(t)
	r.must(r.send(wire.Message{Kind: wire.Disarm}))
	expect(t, r.timeout == patient.Watchdog, "%v after disarming", r.timeout)
}

func TestLateGrantSetsNoLongerSettings(t *testing.T) {
	r, _ := afterLateGrant(t)
	longer, req := patient, r.newest()
	longer.Watchdog = time.Minute
	r.hello(longer)
	r.pass(2 * time.Second)
	r.must(r.grant(req))
	expect(t, r.timeout == 6*time.Second, "the device has %v", r.timeout)
}

func TestDeviceThatFailsToShortenResets(t *testing.T) {
	r := armedPatiently(t, 0, time.Second)
	req := r.newest()
	r.pass(2 * time.Second)
	r.granule = patient.Watchdog
	expect(t, r.grant(req) == wire.Resetting && len(r.resets) > 0, "the node goes on with a watchdog that fires too late")
}

// The trial replaces the timeout that the device began with, which it may be unable to take again.
func TestReportedTimeoutSurvivesTheTrial(t *testing.T) {
	for _, takenOver := range []bool{false, true} {
		r := newRig(t, 0, func(o *Options) { o.TakenOver = takenOver })
		r.granule = 3 * time.Second
		r.arm()
		expect(t, r.info.Watchdog == r.timeout, "taken over: %t: reports %v, and has %v", takenOver, r.info.Watchdog, r.timeout)
	}
}

func TestDeviceThatTakesNoTimeoutServesWithItsOwn(t *testing.T) {
	r := newRig(t, 0)
	r.broken = true
	r.connect()
	r.must(r.hello(fast))
}

// A pet with the full timeout would let the node outlive the proof of its death.
func TestRefusedShorterTimeoutNeitherPetsNorResets(t *testing.T) {
	r := armedPatiently(t, 0, time.Second)
	req, pets := r.newest(), len(r.pets)
	r.pass(2 * time.Second)
	r.stubborn = true
	code := r.grant(req)
	expect(t, code == wire.DeviceFailed && len(r.pets) == pets && len(r.resets) == 0, "answer %v, %d pets, resets %v", code, len(r.pets)-pets, r.resets)
	r.stubborn = false
	r.must(r.grant(r.newest()))
}

func TestSuccessorTakesLateGrants(t *testing.T) {
	r, _ := afterLateGrant(t)
	left := r.k.Left()
	r.k = New(Options{TakenOver: true, Watchdog: r.timeout, Left: &left}, r.reading())
	r.connect()
	r.must(r.hello(patient))
	req := r.newest()
	r.pass(3 * time.Second)
	r.must(r.grant(req))
	expect(t, r.timeout == 5*time.Second && r.info.Watchdog == patient.Watchdog, "device %v, reported %v", r.timeout, r.info.Watchdog)
}

func TestLateGrantOpensNoDevice(t *testing.T) {
	r, _ := afterLateGrant(t)
	left := r.k.Left()
	r.k = New(Options{TakenOver: true, Unopened: true, Watchdog: patient.Watchdog, Left: &left}, r.reading())
	r.connect()
	r.must(r.hello(patient))
	req, pets := r.newest(), len(r.pets)
	r.pass(3 * time.Second)
	code := r.grant(req)
	expect(t, code == wire.TooOld && len(r.pets) == pets, "answer %v, %d pets", code, len(r.pets)-pets)
	r.must(r.grant(r.newest()))
	expect(t, r.timeout == patient.Watchdog, "the device is left with %v", r.timeout)
}

func TestTrialOnSlowDeviceEndsWithFullTimeout(t *testing.T) {
	r := newRig(t, 0).arm()
	r.petTime = 50 * ms
	r.hello(patient)
	for range 4 {
		r.pass(minAsk)
		r.send(wire.Message{Kind: wire.Renew})
		r.must(r.grant(r.newest()))
		expect(t, r.timeout == patient.Watchdog, "the device is left with %v", r.timeout)
	}
	expect(t, r.k.Left().Shortest != 0, "there was no trial")
}

// An older predecessor has tried timeouts that these devices do not keep.
func TestSuccessorDistrustsTheTrialOfDevicesWithHabits(t *testing.T) {
	for _, notes := range [][]wire.Warning{{wire.TimelyOnly.Warning()}, wire.SlackNotes(lease.Slack{Fixed: time.Second})} {
		r, _ := afterLateGrant(t)
		left := r.k.Left()
		r.k = New(Options{TakenOver: true, Watchdog: r.timeout, Left: &left, Warnings: notes}, r.reading())
		r.connect()
		r.must(r.hello(patient))
		req, pets := r.newest(), len(r.pets)
		r.pass(3 * time.Second)
		code := r.grant(req)
		expect(t, code == wire.TooOld && len(r.pets) == pets, "%v: answer %v, %d pets", notes, code, len(r.pets)-pets)
		r.must(r.grant(r.newest()))
		expect(t, r.timeout == patient.Watchdog, "%v: the device is left with %v", notes, r.timeout)
	}
}
