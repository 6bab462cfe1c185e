package keeper

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A Reading is one sample of the machine's clocks. CLOCK_MONOTONIC, which stops while the machine is suspended, is read
// before and after CLOCK_BOOTTIME, so that a preemption between the readings is not mistaken for a suspend.
type Reading struct {
	Boot                  lease.Instant
	MonoBefore, MonoAfter lease.Instant
}

// An Op says what the process has to do next.
type Op uint8

// The operations that Next returns.
const (
	Wait       Op = iota // until At or until something arrives
	Ask                  // draw a nonce, read the clock, call Asked
	Pet                  // the pet sequence, see Action
	SetTimeout           // set the device's timeout outside a lease, then call TimeoutSet
	Reset                // reset the node now, and never pet again
)

// An Action is the result of Next.
//
// The pet sequence defends against a pause between the check and the pet (attack A3). If Kill is not 0, arm a kernel
// timer that kills the process at Kill; call MayPet with a new reading, and leave the device alone if it says no; set
// Timeout if it is not 0; pet if PetsWith allows it; disarm the timer; call Petted with a new reading.
type Action struct {
	Op      Op
	At      lease.Instant // Wait: latest time to call Next again
	Kill    lease.Instant // Pet: 0 outside a lease
	Timeout time.Duration // for Pet and SetTimeout: the timeout to request from the device; 0 leaves it unchanged
	Why     wire.Reason   // Reset
	late    bool          // Pet: the grant allows no timeout longer than Timeout
}

// PetsWith reports whether the pet may follow the device's answer to Timeout, which is 0 if it refused.
func (a Action) PetsWith(inForce time.Duration) bool {
	return !a.late || a.Timeout == 0 || inForce != 0 && inForce <= a.Timeout
}

// Options describe the device that the keeper controls.
type Options struct {
	Class     lease.Class
	TakenOver bool          // the descriptor came from a predecessor: counts as armed
	Unopened  bool          // the first pet opens the device, which pets it with the timeout that it has
	Watchdog  time.Duration // the device's timeout in force
	Held      bool          // somebody else holds the device's descriptor too
	NoWayOut  bool          // the device cannot be stopped
	Fired     bool          // the device reports that it caused the last reset
	Pid       int
	Warnings  []wire.Warning // with the notes on the device's habits; those over wire.MaxWarnings are dropped
	Left      *Left          // the predecessor's saved state; nil if unknown
}

const (
	openNonces = 1024                  // requests whose answer may still come
	outSize    = 64                    // frames that wait for the process to send them
	minAsk     = 20 * time.Millisecond // minimum time between requests, however often the agent asks
	maxFree    = time.Second           // longest interval between pets outside a lease; a quarter of the timeout if that is less
)

// open is a request that was not answered yet.
type open struct {
	nonce lease.Nonce
	at    lease.Instant // 0 if the slot is free
}

// pending is an accepted grant whose pet is still due.
type pending struct {
	due  bool
	seq  uint32
	kill lease.Instant
	late time.Duration // see lease.Lateness
}

// A Keeper is the state machine.
type Keeper struct {
	o       Options
	rules   rules
	started lease.Instant

	conn       uint64 // newest agent connection, 0 for none
	configured bool
	set        wire.Settings
	staged     wire.Settings // settings that wait for the device's timeout
	isStaged   bool
	stagedSeq  uint32
	stagedConn uint64
	watchdog   time.Duration // W: the full timeout
	asked      time.Duration // what the device was asked for, to get W
	device     time.Duration // the timeout that it has now; 0 if unknown
	wasSet     bool          // W is the device's answer to this keeper

	timelyOnly bool // the device gets no trial, and so no late grants
	trial      timeoutSearch
	trialKill  lease.Instant // kill time of the newest grant that came in time under these settings, or 0
	petting    Action        // the pet under way
	trying     bool          // it is a step of the trial

	armed   bool
	armedAt lease.Instant
	holding bool          // the node has started something in this arming
	base    lease.Instant // L_hard counts from here
	spoke   bool          // mode e: the event of this lapse was raised
	doomed  wire.Reason

	nonces  [openNonces]open
	place   int
	lastAsk lease.Instant
	askNow  bool
	askNext lease.Instant // next request time according to the newest grant; 0 if unspecified
	pet     pending
	freeAt  lease.Instant // when the last pet outside a lease was made
	free    bool          // whether there has been such a pet

	leader     [16]byte // boot of the leader that granted last
	leaderTime lease.Instant
	leaderReq  lease.Instant // t_req of that grant
	losses     int           // grants in a row that showed lost time
	suspended  time.Duration // smallest upper bound on BOOTTIME - MONOTONIC since arming

	fig  wire.Figures
	out  [outSize]wire.Message
	outN int
	outI int
}

// New returns a keeper for a device. It normally starts disarmed and pets freely. If a predecessor left its state, the
// keeper resumes from that. If the device was taken over without such state, it starts armed, because nothing is known
// about what runs on this node.
func New(o Options, r Reading) *Keeper { return newKeeper(o, r, rules{}) }

func newKeeper(o Options, r Reading, have rules) *Keeper {
	k := &Keeper{o: o, rules: have, started: r.Boot, watchdog: o.Watchdog, asked: o.Watchdog, device: o.Watchdog, suspended: upper(r)}
	k.timelyOnly = slices.Contains(o.Warnings, wire.TimelyOnly.Warning())
	if o.Left != nil {
		k.inherit(o.Left, r)
	} else if o.TakenOver && have.has(RuleTaken) {
		k.armed, k.armedAt, k.base, k.holding = true, r.Boot, r.Boot, have.has(RuleHolding)
	}
	return k
}

func upper(r Reading) time.Duration { return r.Boot.Sub(r.MonoBefore) }
func lower(r Reading) time.Duration { return r.Boot.Sub(r.MonoAfter) }

// enforces reports whether missing grants reset the node.
func (k *Keeper) enforces() bool { return k.armed && !k.set.ModeEvent }

// Armed reports whether the keeper pets only under grants.
func (k *Keeper) Armed() bool { return k.armed }

// Doomed returns the reason why the node is being reset, or NoReason if it is not.
func (k *Keeper) Doomed() wire.Reason { return k.doomed }

// Figures returns the counters so far.
func (k *Keeper) Figures() wire.Figures { return k.fig }

// hardAt returns the moment at which the lease is lost, 0 while no settings say so.
func (k *Keeper) hardAt() lease.Instant {
	if !k.configured || !k.armed {
		return 0
	}
	return k.base.Add(k.set.Hard)
}

// doom decides to reset the node. Only the first reason is kept.
func (k *Keeper) doom(why wire.Reason, now lease.Instant) {
	if k.doomed == wire.NoReason {
		k.doomed = why
		k.send(wire.Message{Kind: wire.Event, Reason: why, At: now, Dooms: true})
	}
}

// watch checks the conditions that depend only on time: a suspended machine and an expired lease. It runs before any
// input is handled, so that a late grant cannot save a node whose deadman slept through L_hard.
func (k *Keeper) watch(r Reading) {
	if u := upper(r); u < k.suspended {
		k.suspended = u
	}
	if k.enforces() && k.configured && k.rules.has(RuleSuspend) && lower(r)-k.suspended > k.set.Margin {
		k.doom(wire.Suspended, r.Boot)
	}
	at := k.hardAt()
	if at == 0 || r.Boot < at {
		return
	}
	switch {
	case !k.rules.has(RuleHard):
	case k.set.ModeEvent:
		if !k.spoke {
			k.spoke = true
			k.event(wire.LeaseLost, r.Boot)
		}
	case !k.holding:
		k.disarm()
		k.event(wire.SelfDisarmed, r.Boot)
		k.info()
	default:
		k.doom(wire.LeaseLost, r.Boot)
	}
}

// Next returns the next action. Call it after each input and after each completed action, until it returns Wait.
func (k *Keeper) Next(r Reading) Action {
	now := r.Boot
	k.watch(r)
	switch {
	case k.doomed != wire.NoReason:
		return Action{Op: Reset, Why: k.doomed}
	case k.pet.due && k.enforces():
		return k.beginPet(k.pet.kill, k.petTimeout(k.pet.late), false)
	case k.isStaged && !k.enforces():
		return Action{Op: SetTimeout, Timeout: k.staged.Watchdog}
	case k.pet.due, k.freePetDue(now): // no grant is required
		return k.beginPet(0, k.petTimeout(0), false)
	case k.trialTimeout(now) != 0:
		k.trial.stepBegan = now
		return k.beginPet(k.trialKill, k.trialTimeout(now), true)
	case k.askDue(now):
		return Action{Op: Ask}
	}
	return Action{Op: Wait, At: k.wake()}
}

func (k *Keeper) beginPet(kill lease.Instant, timeout time.Duration, trying bool) Action {
	if !k.enforces() {
		kill = 0
	}
	k.petting, k.trying = Action{Op: Pet, Kill: kill, Timeout: timeout, late: kill != 0 && k.pet.late != 0}, trying
	return k.petting
}

func (k *Keeper) freeInterval() time.Duration {
	if k.watchdog == 0 { // a backend without a device has no timeout until the agent sets one
		return maxFree
	}
	return min(k.watchdog/4, maxFree)
}

func (k *Keeper) freePetDue(now lease.Instant) bool {
	return !k.enforces() && (!k.free || now.Sub(k.freeAt) >= k.freeInterval())
}

func (k *Keeper) askAt() lease.Instant {
	switch {
	case k.conn == 0 || !k.configured:
		return 0
	case k.lastAsk == 0:
		return 1
	case k.askNow:
		return k.lastAsk.Add(min(minAsk, k.set.Renew))
	}
	// A leader may bring requests forward so that those of many nodes coincide, but never delay one. The deadman alone
	// decides the latest time to ask.
	own := k.lastAsk.Add(k.set.Renew)
	if k.askNext != 0 && k.askNext < own {
		return max(k.askNext, k.lastAsk.Add(min(minAsk, k.set.Renew)))
	}
	return own
}

func (k *Keeper) askDue(now lease.Instant) bool {
	at := k.askAt()
	return at != 0 && now >= at
}

// wake returns the earliest moment at which time alone changes what Next says; 0 if nothing does.
func (k *Keeper) wake() lease.Instant {
	var at lease.Instant
	sooner := func(t lease.Instant) {
		if t != 0 && (at == 0 || t < at) {
			at = t
		}
	}
	sooner(k.askAt())
	if k.enforces() || !k.spoke {
		sooner(k.hardAt())
	}
	if !k.enforces() {
		sooner(k.freeAt.Add(k.freeInterval()))
	}
	return at
}

// Asked records that a request with that nonce, generated at now, is being sent to the agent.
func (k *Keeper) Asked(now lease.Instant, nonce lease.Nonce) {
	k.lastAsk, k.askNow, k.askNext = now, false, 0
	k.nonces[k.place] = open{nonce: nonce, at: now}
	k.place = (k.place + 1) % openNonces
	k.fig.Asked++
	k.send(wire.Message{Kind: wire.Request, Nonce: nonce, At: now})
}

// MayPet is called between arming the kill timer and petting. A timer armed for a time in the past fires with a slight
// delay, and this check closes that gap.
func (k *Keeper) MayPet(r Reading) bool {
	if k.petting.Kill == 0 || !k.rules.has(RuleLate) || r.Boot < k.petting.Kill {
		return true
	}
	k.doom(wire.PetLate, r.Boot)
	return false
}

// Petted records the end of a pet sequence. ok is true if the device accepted the pet. inForce is the timeout that the
// device reported, or 0 if none was set.
func (k *Keeper) Petted(r Reading, ok bool, inForce time.Duration) {
	now := r.Boot
	if k.petting.Timeout != 0 {
		k.device = inForce
	}
	if inForce > k.watchdog && !k.isStaged && k.pet.late == 0 { // the device has not returned to W: the log must know
		k.watchdog, k.trial.shortest = inForce, 0
		k.info()
	}
	if k.trying {
		k.trial.record(now, k.petting.Timeout, inForce)
		k.MayPet(r) // dooms the node if the step has outlasted its kill time
		return
	}
	if !ok {
		k.event(wire.PetFailed, now)
	} else {
		k.fig.Pets++
		k.fig.PettedAt = now
	}
	if !k.enforces() {
		k.freeAt, k.free = now, true
	}
	if !k.pet.due {
		return
	}
	p := k.pet
	k.pet = pending{}
	if k.enforces() {
		refused := !ok && inForce == 0 // the device still counts from an earlier pet
		if k.rules.has(RuleLate) && now >= p.kill || !refused && !k.firesInTime(p.late) {
			k.doom(wire.PetLate, now)
			k.ack(p.seq, wire.Resetting)
			return
		}
		k.fig.Margin = p.kill.Sub(now)
		if k.fig.MinMargin == 0 || k.fig.Margin < k.fig.MinMargin {
			k.fig.MinMargin = k.fig.Margin
		}
	}
	if k.enforces() && p.late == 0 {
		k.trialKill = p.kill
		if k.isStaged {
			k.timeoutSet(inForce)
		}
	}
	if !ok {
		k.ack(p.seq, wire.DeviceFailed)
	} else {
		k.ack(p.seq, wire.OK)
	}
	k.send(wire.Message{Kind: wire.Status, Figures: k.fig})
}

// TimeoutSet records the device's answer to SetTimeout. inForce is 0 if the device refused.
func (k *Keeper) TimeoutSet(r Reading, inForce time.Duration) {
	k.freeAt, k.free = r.Boot, true // setting a timeout pets
	k.timeoutSet(inForce)
}

func (k *Keeper) timeoutSet(inForce time.Duration) {
	s, seq := k.staged, k.stagedSeq
	k.isStaged, k.device = false, inForce
	code := wire.OK
	switch {
	case inForce == 0 && !k.armed && k.sameTimeout(s.Watchdog) && s.Hard <= k.watchdog: // it need not take what it has
		k.device, k.trial.step = k.watchdog, trialOver
	case inForce == 0:
		code = wire.DeviceFailed
	default:
		k.watchdog, k.asked, k.trial, k.wasSet = inForce, s.Watchdog, timeoutSearch{}, true
		if s.Hard > inForce {
			code = wire.ShortWatchdog
		}
	}
	if code == wire.OK {
		k.settle(s)
	}
	if k.stagedConn == k.conn {
		k.info()
		k.ack(seq, code)
	}
}

// settle applies the settings.
func (k *Keeper) settle(s wire.Settings) {
	k.set, k.configured, k.trialKill = s, true, 0
	k.askNow = true
}

// SetHeld records whether another process currently holds the device's descriptor.
func (k *Keeper) SetHeld(now lease.Instant, held bool) {
	if held == k.o.Held {
		return
	}
	k.o.Held = held
	if !held {
		k.event(wire.HolderLost, now)
	}
	k.info()
}

// MayStop reports whether a clean stop is allowed now. It is allowed only while disarmed.
func (k *Keeper) MayStop(now lease.Instant) bool {
	if k.armed || k.doomed != wire.NoReason {
		k.event(wire.StopRefused, now)
		return false
	}
	return true
}

// voidNonces invalidates all open requests, so that they can no longer be answered.
func (k *Keeper) voidNonces() { k.nonces = [openNonces]open{} }

func (k *Keeper) disarm() {
	k.armed, k.armedAt, k.base, k.holding, k.spoke = false, 0, 0, false, false
	k.trialKill = 0
	k.free = false // pet soon, whenever the last one was
	k.o.TakenOver = false
}

// send queues a frame for the agent. If the process does not drain the queue, the oldest frame is dropped, because a
// stopped agent must not block its deadman.
func (k *Keeper) send(m wire.Message) {
	if k.conn == 0 {
		return
	}
	if k.outN == outSize {
		k.outI, k.outN = (k.outI+1)%outSize, k.outN-1
	}
	k.out[(k.outI+k.outN)%outSize] = m
	k.outN++
}

func (k *Keeper) ack(seq uint32, c wire.Code) {
	k.send(wire.Message{Kind: wire.Ack, Seq: seq, Code: c})
}

func (k *Keeper) event(why wire.Reason, now lease.Instant) {
	k.send(wire.Message{Kind: wire.Event, Reason: why, At: now})
}

// info sends the deadman's state to the agent. It precedes any answer, so that the agent knows the state by the time it
// has the answer.
func (k *Keeper) info() { k.send(wire.Message{Kind: wire.Info, State: k.State().WithSlack()}) }

// State returns the description of the deadman.
func (k *Keeper) State() wire.State {
	s := wire.State{
		Independent: k.o.Class == lease.Independent, ModeEvent: k.set.ModeEvent, Armed: k.armed, Held: k.o.Held,
		TakenOver: k.o.TakenOver, NoWayOut: k.o.NoWayOut, Pid: uint32(k.o.Pid), Watchdog: k.watchdog, Started: k.started, ArmedAt: k.armedAt,
		Fired: k.o.Fired,
	}
	if n := copy(s.Warnings[:], k.o.Warnings); n < len(s.Warnings) && !s.Has(wire.BearsPauses) {
		s.Warnings[n] = wire.BearsPauses.Warning()
	}
	return s
}

// Out dequeues the next frame for the newest agent connection.
func (k *Keeper) Out(m *wire.Message) bool {
	if k.outN == 0 {
		return false
	}
	*m = k.out[k.outI]
	k.outI, k.outN = (k.outI+1)%outSize, k.outN-1
	return true
}
