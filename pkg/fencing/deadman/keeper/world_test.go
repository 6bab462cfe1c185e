package keeper

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A world simulates a leader and one node with its watchdog, deadman and agent, in simulated time with seeded random
// faults. Its checker is independent of the keeper: it sees only the leader's grants, the time of the node's last
// effect, and the inequality by which the leader frees the node's groups.
type world struct {
	dice    *rand.Rand
	without Rule
	noTimer bool // the process has no kill timer
	noLeft  bool // a successor knows nothing of its predecessor
	noGuard bool // the agent does not count the end of the lease
	noBoth  bool // deadman and holder do not die at once
	faults  bool

	now     lease.Instant
	k       *Keeper
	running bool          // a deadman process exists
	kill    lease.Instant // its kill timer, 0 if disarmed
	revive  lease.Instant // when a successor starts
	device  lease.Instant // when the watchdog fires
	timeout time.Duration
	left    Left          // what a successor finds
	late    bool          // deadman and holder died together, which petted the device; only the device is late
	taken   lease.Instant // request time of the newest grant that the agent knows was accepted

	conn   uint64
	back   lease.Instant // when an agent connects
	hangs  lease.Instant // until when the agent is stopped
	seq    uint32
	calls  map[uint32]func(wire.Code)
	state  wire.State
	want   bool // the cluster wants something to run here
	told   bool // the deadman knows that this arming holds something
	holds  bool // it runs
	asked  []wire.Message
	flight []carried

	cut    lease.Instant // no leader before
	issued []lease.Instant
	newest lease.Instant // issue of the newest grant by now

	count    counters
	violated string
}

// carried is a grant on its way from the leader to the deadman.
type carried struct {
	m       wire.Message
	request lease.Instant
	issued  lease.Instant
	arrives lease.Instant
}

// counters count the events of a run.
type counters struct{ both, steps, pauses, kills, takeovers, cuts, reconnects, hangs, delays, deaths, grants, starts int }

func (c *counters) add(o counters) {
	c.steps, c.pauses, c.kills, c.takeovers = c.steps+o.steps, c.pauses+o.pauses, c.kills+o.kills, c.takeovers+o.takeovers
	c.cuts, c.reconnects, c.delays = c.cuts+o.cuts, c.reconnects+o.reconnects, c.delays+o.delays
	c.hangs, c.both = c.hangs+o.hangs, c.both+o.both
	c.deaths, c.grants, c.starts = c.deaths+o.deaths, c.grants+o.grants, c.starts+o.starts
}

const step = 10 * time.Millisecond

func newWorld(seed uint64, change func(*world)) *world {
	w := &world{dice: rand.New(rand.NewPCG(seed, 1)), faults: true, now: lease.Instant(time.Hour), timeout: fast.Watchdog}
	change(w)
	w.boot()
	return w
}

// boot starts the node afresh.
func (w *world) boot() {
	w.k = newKeeper(Options{Class: lease.Independent, Watchdog: fast.Watchdog, Held: true}, w.reading(), rules{without: w.without})
	w.running, w.kill, w.revive, w.timeout = true, 0, 0, fast.Watchdog
	w.device = w.now.Add(w.timeout)
	w.holds, w.told, w.want, w.late, w.left = false, false, true, false, w.k.Left()
	w.reconnect()
}

func (w *world) reading() Reading {
	return Reading{Boot: w.now, MonoBefore: w.now, MonoAfter: w.now}
}

func (w *world) chance(one int) bool { return w.faults && w.dice.IntN(one) == 0 }

func (w *world) some(ds ...time.Duration) time.Duration { return ds[w.dice.IntN(len(ds))] }

// bound returns the time that the leader counts from its last grant, without R.
func bound() time.Duration { return fast.MaxAge + fast.Watchdog + fast.Margin }

// die ends the node.
func (w *world) die() {
	w.check()
	w.running, w.kill, w.conn = false, 0, 0
	w.holds = false
	w.count.deaths++
	w.flight, w.asked = nil, nil
	w.now = w.now.Add(time.Second)
	w.boot()
}

// check verifies the guarantee: while the node has effects, the leader must not consider them gone.
func (w *world) check() {
	ahead := w.issued[:0]
	for _, at := range w.issued {
		if at <= w.now {
			w.newest = max(w.newest, at)
		} else {
			ahead = append(ahead, at)
		}
	}
	w.issued = ahead
	if w.holds && w.now > w.newest.Add(bound()+step) && w.violated == "" {
		w.violated = fmt.Sprintf("the node still has effects %v after the leader's last grant; it is called free after %v", w.now.Sub(w.newest), bound())
	}
}

// advance lets time pass while the deadman is idle. It returns false if the deadman or the node died meanwhile.
func (w *world) advance(d time.Duration) bool {
	for end := w.now.Add(d); w.now < end; {
		w.now = min(w.now.Add(step), end)
		w.check()
		if w.now >= w.device || w.holds && !w.noGuard && w.now >= w.hangs && w.now >= w.taken.Add(fast.Hard+fast.Margin) {
			w.die()
			return false
		}
		if w.kill != 0 && w.now >= w.kill {
			w.endProcess()
			return false
		}
	}
	return true
}

// endProcess kills the deadman. Another process holds the device's descriptor, so this does not pet the device.
func (w *world) endProcess() {
	w.running, w.kill, w.conn = false, 0, 0
	w.flight, w.asked = nil, nil
	w.revive = w.now.Add(w.some(step, 100*ms, 500*ms, 3*time.Second))
	w.count.kills++
}

// endBoth kills the deadman and the holder of its descriptor together, which closes the device and so pets it. The
// agent is not stopped at that moment: losing all three would leave only the device, which would then be late.
func (w *world) endBoth() {
	w.endProcess()
	w.count.both++
	w.device, w.late = w.now.Add(w.timeout), true
}

// pause may stop the deadman for a while at this point. It returns false if the deadman did not survive.
func (w *world) pause() bool {
	if !w.chance(60) {
		return true
	}
	w.count.pauses++
	return w.advance(w.some(20*ms, 150*ms, 250*ms, 450*ms, time.Second, 2500*ms, 6*time.Second))
}

// settle runs the deadman until it blocks. The deadman may be stopped between any two steps.
func (w *world) settle() {
	for range 100 {
		if !w.running || !w.pause() {
			return
		}
		a := w.k.Next(w.reading())
		switch a.Op {
		case Wait:
			w.listen()
			return
		case Ask:
			var n lease.Nonce
			for i := range n {
				n[i] = byte(w.dice.Uint32())
			}
			w.k.Asked(w.now, n)
		case Pet:
			if !w.pet(a) {
				return
			}
		case SetTimeout:
			w.timeout = a.Timeout
			w.device = w.now.Add(w.timeout)
			w.k.TimeoutSet(w.reading(), w.timeout)
		case Reset:
			w.die()
			return
		}
	}
}

func (w *world) pet(a Action) bool {
	if !w.pause() {
		return false
	}
	if a.Kill != 0 && !w.noTimer {
		w.kill = max(a.Kill, w.now.Add(step/10)) // a timer armed for the past fires with a slight delay
	}
	if !w.pause() {
		return false
	}
	if w.k.MayPet(w.reading()) {
		if !w.pause() {
			return false
		}
		w.timeout = cmp.Or(a.Timeout, w.timeout)
		w.device, w.late = w.now.Add(w.timeout), false
		if !w.pause() {
			return false
		}
		w.kill = 0
		if !w.pause() {
			return false
		}
		w.k.Petted(w.reading(), true, a.Timeout)
	}
	w.kill = 0
	return true
}

// listen simulates the agent reading from its deadman.
func (w *world) listen() {
	w.left = w.k.Left() // stored before anybody hears of it
	var m wire.Message
	for w.k.Out(&m) {
		if w.conn == 0 {
			continue
		}
		switch m.Kind {
		case wire.Request:
			w.asked = append(w.asked, m)
		case wire.Ack:
			if f := w.calls[m.Seq]; f != nil {
				f(m.Code)
			}
		case wire.Info:
			w.state = m.State
			if !m.State.Armed {
				w.told = false
			}
		}
	}
}

func (w *world) send(m wire.Message, then func(wire.Code)) {
	if w.conn == 0 || !w.running {
		return
	}
	w.seq++
	m.Seq = w.seq
	w.calls[m.Seq] = then
	w.k.Receive(w.reading(), w.conn, &m)
	w.settle()
}

func (w *world) reconnect() {
	w.seq++ // each connection gets a unique number
	w.conn = uint64(w.seq)
	w.calls = map[uint32]func(wire.Code){}
	w.asked, w.told, w.back = nil, false, 0
	w.k.Connected(w.conn)
	w.send(wire.Message{Kind: wire.Hello, Settings: fast}, nil)
	if w.chance(5) {
		w.hang()
	}
}

// hang stops the agent for a while.
func (w *world) hang() {
	if w.late {
		return
	}
	w.count.hangs++
	w.hangs = w.now.Add(w.some(100*ms, time.Second, 3*time.Second))
}

// lead simulates the network, and the leader granting the requests that reach it.
func (w *world) lead() {
	for _, q := range w.asked {
		if w.now < w.cut || w.chance(30) {
			continue // lost
		}
		there := w.some(0, step, 20*ms)
		back := w.some(0, step, 20*ms)
		if w.chance(15) {
			w.count.delays++
			there, back = w.some(0, 100*ms, 290*ms, 600*ms), w.some(0, 100*ms, 290*ms, 600*ms, 3*time.Second)
		}
		issued := w.now.Add(there)
		w.issued = append(w.issued, issued)
		w.flight = append(w.flight, carried{
			m: wire.Message{Kind: wire.Grant, Nonce: q.Nonce, Boot: [16]byte{1}, Time: issued}, request: q.At, issued: issued, arrives: issued.Add(back),
		})
		w.count.grants++
	}
	w.asked = nil
	var later, due []carried
	for _, c := range w.flight {
		if c.arrives <= w.now {
			due = append(due, c)
		} else {
			later = append(later, c)
		}
	}
	w.flight = later
	for _, c := range due {
		w.send(c.m, func(code wire.Code) {
			if code == wire.OK {
				w.taken = max(w.taken, c.request)
			}
			if code == wire.OK && w.want && w.told && w.state.Armed && c.request >= w.state.ArmedAt && !w.holds {
				w.holds = true
				w.count.starts++
			}
		})
	}
}

// agent takes its next step: arm, tell, stop, disarm.
func (w *world) agent() {
	if w.faults && w.dice.IntN(500) == 0 || !w.faults && w.dice.IntN(2000) == 0 {
		w.want = !w.want
	}
	switch {
	case w.conn == 0:
	case !w.want && w.state.Armed:
		w.holds = false
		w.send(wire.Message{Kind: wire.Disarm}, nil)
	case w.want && !w.state.Armed:
		if w.holds {
			return // it disarmed under us: the checker will see what comes of it
		}
		w.send(wire.Message{Kind: wire.Arm}, nil)
	case w.want && !w.told:
		w.send(wire.Message{Kind: wire.Holds, Started: true}, func(c wire.Code) { w.told = c == wire.OK })
	}
}

// live makes one step of everything.
func (w *world) live() {
	w.count.steps++
	w.advance(step)
	switch {
	case w.chance(700):
		w.count.cuts++
		w.cut = w.now.Add(w.some(300*ms, time.Second, 1850*ms, 2*time.Second, 5*time.Second))
	case w.running && w.chance(400):
		w.endProcess()
	case w.running && w.now >= w.hangs && !w.noBoth && w.chance(400):
		w.endBoth()
	case w.running && w.conn != 0 && w.chance(600):
		w.count.reconnects++
		w.k.Disconnected(w.conn)
		w.conn, w.asked = 0, nil
		w.back = w.now.Add(w.some(0, 100*ms, time.Second))
	}
	if !w.running && w.now >= w.revive {
		w.count.takeovers++
		o := Options{Class: lease.Independent, TakenOver: true, Watchdog: w.timeout, Held: true}
		if left := w.left; !w.noLeft {
			o.Left = &left
		}
		w.k = newKeeper(o, w.reading(), rules{without: w.without})
		w.running = true
		w.back = w.now.Add(w.some(0, 50*ms, time.Second))
	}
	if w.running && w.conn == 0 && w.now >= w.back {
		w.reconnect()
	}
	if w.chance(500) {
		w.hang()
	}
	w.settle()
	if w.now >= w.hangs {
		w.lead()
		w.agent()
	}
	w.settle()
}

// The keeper's guarantee holds under all faults combined.
func TestNoEffectAfterTheBound(t *testing.T) {
	var sum counters
	for seed := range uint64(80) {
		w := newWorld(seed, func(*world) {})
		for range 3000 {
			w.live()
			if w.violated != "" {
				t.Fatalf("seed %d at step %d: %s", seed, w.count.steps, w.violated)
			}
		}
		sum.add(w.count)
	}
	t.Logf("%+v", sum)
	if sum.both < 100 || sum.starts < 100 || sum.deaths < 100 || sum.takeovers < 100 || sum.pauses < 100 {
		t.Errorf("the runs went through too little: %+v", sum)
	}
}

// Conversely, no node is reset in the absence of faults.
func TestHealthyWorldNeverDies(t *testing.T) {
	for seed := range uint64(10) {
		w := newWorld(seed, func(w *world) { w.faults = false })
		for range 5000 {
			w.live()
		}
		if w.count.deaths != 0 || w.count.starts == 0 || w.violated != "" {
			t.Errorf("seed %d: %+v %s", seed, w.count, w.violated)
		}
	}
}

// TestCheckerDetectsMissingDefence takes defences away one by one. The checker has to notice each of those that the bound rests on.
func TestCheckerDetectsMissingDefence(t *testing.T) {
	for _, c := range []struct {
		name    string
		without Rule
		noTimer bool
		noLeft  bool
		noBoth  bool
	}{
		{"A3: no kill timer", 0, true, false, true},
		{"A3: nothing looks at the clock again under the timer", RuleLate, false, false, true},
		{"A3: neither age, nor timer, nor a second look", RuleAge | RuleLate, true, false, true},
		{"A2: who takes over knows nothing, and counts as disarmed", RuleTaken, false, true, true},
		{"A2: who takes over knows nothing, and believes that nothing runs", RuleHolding, false, true, true},
		{"A2: both die, who takes over knows nothing, and the agent has no guard", 0, false, true, false},
		{"A2: both die, and the agent has no guard", 0, false, false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			for seed := range uint64(2000) {
				w := newWorld(seed, func(w *world) {
					w.without, w.noTimer, w.noLeft, w.noBoth, w.noGuard = c.without, c.noTimer, c.noLeft, c.noBoth, true
				})
				for range 3000 {
					if w.live(); w.violated != "" {
						t.Logf("seen with seed %d at step %d: %s", seed, w.count.steps, w.violated)
						return
					}
				}
			}
			t.Error("nobody noticed")
		})
	}
}
