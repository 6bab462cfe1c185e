// Package deadmantest runs a deadman inside the test process. It uses the real rules (package keeper) and wire
// protocol, with a watchdog that calls a function instead of resetting a machine.
//
// It is designed for testing/synctest, where it runs in fake time. It cannot reproduce guarantees that only a kernel
// can give: a process stopped between check and pet is covered by tests of the real process.
package deadmantest

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/keeper"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/fencing/watchdog"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Clock presents the test's time as a boot-time clock that started at Origin. In a synctest bubble it follows the
// bubble's fake time.
type Clock struct {
	Origin time.Time // the machine's boot
}

// Now reads the clock. It never returns 0.
func (c Clock) Now() lease.Instant { return lease.Instant(time.Since(c.Origin)) + 1 }

// Options describe the fake.
type Options struct {
	Clock    lease.Clock
	Watchdog time.Duration // the timeout in force at the beginning; 0 is 5 s
	Class    lease.Class   // empty is independent
	Lonely   bool          // nobody else holds the descriptor
	Fired    bool          // the device reports that it caused the last reset
	Twice    bool          // emulates iTCO_wdt under QEMU, which fires after twice its timeout; the deadman reports this
	// Counts returns the timeout that the device applies for a requested one, or 0 to refuse. If it is nil, any timeout
	// is accepted.
	Counts func(asked time.Duration) time.Duration
	// Device replaces the fake watchdog, and with it Watchdog, Twice and Counts. Its firing does not call Kill.
	Device watchdog.Device
	// Kill is called once, when the deadman or the watchdog resets the node.
	Kill func(why string)
}

// A Watchdog is the fake device: it outlives its deadman.
type Watchdog struct {
	kill   func(string)
	counts func(time.Duration) time.Duration
	device watchdog.Device // see Options

	mu      sync.Mutex
	timeout time.Duration
	twice   bool
	timer   *time.Timer
	due     time.Time     // when it fires
	left    time.Duration // time left on a paused device; 0 while it runs
	dead    bool
}

// pet reports whether the device took the pet.
func (w *Watchdog) pet() bool {
	if w.device != nil {
		return w.device.Pet() == nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.dead && w.timer != nil {
		w.due = time.Now().Add(w.life())
		w.timer.Reset(w.life())
	}
	return true
}

// life returns how long the machine survives after a pet. The caller must hold the lock or have exclusive access.
func (w *Watchdog) life() time.Duration {
	if w.twice {
		return 2 * w.timeout
	}
	return w.timeout
}

func (w *Watchdog) setTimeout(d time.Duration) time.Duration {
	if w.device != nil {
		inForce, _ := w.device.SetTimeout(d) // 0 if it refused
		return inForce
	}
	if w.counts != nil {
		if d = w.counts(d); d == 0 {
			return 0
		}
	}
	w.mu.Lock()
	w.timeout = d
	w.mu.Unlock()
	w.pet()
	return d
}

func (w *Watchdog) fire(why string) {
	w.mu.Lock()
	was := w.dead
	w.dead = true
	if w.timer != nil {
		w.timer.Stop()
	}
	w.mu.Unlock()
	if !was && w.kill != nil {
		w.kill(why)
	}
}

func (w *Watchdog) isDead() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.dead
}

// A Deadman is a running fake.
type Deadman struct {
	o   Options
	dog *Watchdog

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu      sync.Mutex
	wake    chan struct{}
	k       *keeper.Keeper
	conn    uint64
	agent   *agentConn
	drawn   uint64
	stopped bool
}

// agentConn is the connection of the newest agent. Frames are sent through a channel, so an agent that does not read
// blocks nothing.
type agentConn struct {
	id   uint64
	conn net.Conn
	in   chan [wire.Size]byte
	out  chan wire.Message
}

// Counts replaces Options.Counts for the device of a running deadman.
func (d *Deadman) Counts(f func(asked time.Duration) time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.dog.counts = f
}

// Fired is passed to Options.Kill when the watchdog itself killed the node.
const Fired = "the watchdog fired"

// Start runs a deadman that has opened its watchdog.
func Start(o Options) *Deadman {
	if o.Watchdog == 0 {
		o.Watchdog = 5 * time.Second
	}
	if o.Class == "" {
		o.Class = lease.Independent
	}
	w := &Watchdog{kill: o.Kill, counts: o.Counts, timeout: o.Watchdog, twice: o.Twice, device: o.Device}
	w.due = time.Now().Add(w.life())
	w.timer = time.AfterFunc(w.life(), func() { w.fire(Fired) })
	if o.Device != nil {
		w.timer.Stop()
	}
	return run(o, w, false)
}

// Replace kills this deadman and starts another that takes over its watchdog, like kill -9 followed by a restart.
func (d *Deadman) Replace() *Deadman {
	d.Kill9()
	return run(d.o, d.dog, true)
}

// Forget kills this deadman and the holder of its watchdog's descriptor, which pets once more. It then starts a deadman
// that opens the watchdog with no prior state.
func (d *Deadman) Forget() *Deadman {
	d.Kill9()
	d.dog.pet()
	return run(d.o, d.dog, false)
}

func run(o Options, w *Watchdog, takenOver bool) *Deadman {
	d := &Deadman{o: o, dog: w, wake: make(chan struct{}, 1)}
	d.ctx, d.cancel = context.WithCancel(context.Background())
	options := keeper.Options{Class: o.Class, TakenOver: takenOver, Watchdog: w.timeoutInForce(), Held: !o.Lonely, Fired: o.Fired && !takenOver, Pid: 1,
		Warnings: []wire.Warning{wire.KnowsHabits.Warning()}}
	if o.Twice {
		options.Warnings = append(options.Warnings, wire.CountsTwice.Warning())
	}
	if o.Device != nil {
		options.Warnings = o.Device.Facts().Warnings
	}
	d.k = keeper.New(options, d.reading())
	d.wg.Go(d.loop)
	return d
}

func (w *Watchdog) timeoutInForce() time.Duration {
	if w.device != nil {
		inForce, _ := w.device.Timeout() // 0 if unknown
		return inForce
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.timeout
}

// Kill9 terminates the deadman immediately, like SIGKILL. Its watchdog keeps running, because another process holds the
// descriptor.
func (d *Deadman) Kill9() {
	d.cancel()
	d.mu.Lock()
	d.hangUp()
	d.mu.Unlock()
	d.wg.Wait()
}

// Close stops the deadman and its watchdog at the end of a test.
func (d *Deadman) Close() {
	d.Kill9()
	d.dog.mu.Lock()
	d.dog.timer.Stop()
	d.dog.dead = true
	d.dog.mu.Unlock()
}

// Stop suspends the deadman until Continue, like SIGSTOP.
func (d *Deadman) Stop() {
	d.mu.Lock()
	d.stopped = true
	d.mu.Unlock()
}

// Continue ends a Stop.
func (d *Deadman) Continue() {
	d.mu.Lock()
	d.stopped = false
	d.mu.Unlock()
	d.nudge()
}

// Pause freezes the watchdog until Resume, like a hypervisor that pauses the machine. To pause the deadman itself, use
// Stop and a frozen clock.
func (d *Deadman) Pause() {
	w := d.dog
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.left == 0 && w.timer.Stop() {
		w.left = max(time.Until(w.due), 1)
	}
}

// Resume ends a Pause.
func (d *Deadman) Resume() {
	w := d.dog
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.left != 0 {
		w.due = time.Now().Add(w.left)
		w.timer.Reset(w.left)
		w.left = 0
	}
}

// Dead reports whether the node was killed.
func (d *Deadman) Dead() bool { return d.dog.isDead() }

// Connect is like deadman.Connect, but connects to this deadman.
func (d *Deadman) Connect(ctx context.Context, s deadman.Settings) (*deadman.Client, error) {
	conn, err := d.Dial()
	if err != nil {
		return nil, err
	}
	return deadman.Attach(ctx, conn, s)
}

// Dial opens a raw connection to this deadman.
func (d *Deadman) Dial() (net.Conn, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.ctx.Err() != nil || d.dog.isDead() {
		return nil, errors.New("connect to the deadman: it is not there")
	}
	ours, theirs := net.Pipe()
	d.hangUp()
	d.conn++
	a := &agentConn{id: d.conn, conn: ours, in: make(chan [wire.Size]byte, 256), out: make(chan wire.Message, 256)}
	d.agent = a
	d.k.Connected(a.id)
	d.wg.Go(func() { d.read(a) })
	d.wg.Go(func() { d.serve(a) })
	d.wg.Go(func() { a.writeAll() })
	d.nudge()
	return theirs, nil
}

// hangUp is called with the lock held.
func (d *Deadman) hangUp() {
	if a := d.agent; a != nil {
		d.agent = nil
		a.conn.Close()
		close(a.out)
		d.k.Disconnected(a.id)
	}
}

func (a *agentConn) writeAll() {
	var b [wire.Size]byte
	for m := range a.out {
		wire.Encode(&m, &b)
		if _, err := a.conn.Write(b[:]); err != nil {
			for range a.out { // until hangUp closes it
			}
			return
		}
	}
}

// read drains frames from the connection as a socket buffer would, whether the deadman is running or stopped.
func (d *Deadman) read(a *agentConn) {
	defer close(a.in)
	for {
		var b [wire.Size]byte
		if _, err := io.ReadFull(a.conn, b[:]); err != nil {
			return
		}
		a.in <- b
	}
}

// serve handles incoming frames and the closing of the connection.
func (d *Deadman) serve(a *agentConn) {
	var m wire.Message
	for b := range a.in {
		d.mu.Lock()
		for d.stopped && d.ctx.Err() == nil {
			d.mu.Unlock()
			<-d.unstop()
			d.mu.Lock()
		}
		if wire.Decode(&b, &m) != nil {
			a.conn.Close()
			d.mu.Unlock()
			continue // until read has seen it
		}
		d.k.Receive(d.reading(), a.id, &m)
		d.settle()
		d.mu.Unlock()
		d.nudge()
	}
	d.mu.Lock()
	if d.agent == a {
		d.hangUp()
	}
	d.mu.Unlock()
}

// unstop returns a channel that fires shortly, so that a stopped deadman checks again.
func (d *Deadman) unstop() <-chan time.Time { return time.After(time.Millisecond) }

func (d *Deadman) nudge() {
	select {
	case d.wake <- struct{}{}:
	default:
	}
}

func (d *Deadman) reading() keeper.Reading {
	now := d.o.Clock.Now()
	return keeper.Reading{Boot: now, MonoBefore: now, MonoAfter: now}
}

// loop wakes the keeper when it wants to be woken.
func (d *Deadman) loop() {
	for {
		d.mu.Lock()
		at := d.settle()
		d.mu.Unlock()
		wait := time.Hour
		if at != 0 {
			wait = max(0, at.Sub(d.o.Clock.Now()))
		}
		t := time.NewTimer(wait)
		select {
		case <-d.ctx.Done():
			t.Stop()
			return
		case <-d.wake:
			t.Stop()
		case <-t.C:
		}
	}
}

// settle performs the keeper's actions and returns its next wake-up time. The caller must hold the lock.
func (d *Deadman) settle() lease.Instant {
	for !d.stopped && d.ctx.Err() == nil && !d.dog.isDead() {
		a := d.k.Next(d.reading())
		switch a.Op {
		case keeper.Wait:
			d.flush()
			return a.At
		case keeper.Ask:
			d.k.Asked(d.o.Clock.Now(), d.nonce())
		case keeper.Pet:
			if d.k.MayPet(d.reading()) {
				var inForce time.Duration
				if a.Timeout != 0 {
					inForce = d.dog.setTimeout(a.Timeout)
				}
				petted := a.PetsWith(inForce) && d.dog.pet()
				d.k.Petted(d.reading(), petted, inForce)
			}
		case keeper.SetTimeout:
			d.k.TimeoutSet(d.reading(), d.dog.setTimeout(a.Timeout))
		case keeper.Reset:
			d.flush()
			// Release the lock first, because code that dies with the node may be using this deadman.
			d.wg.Go(func() {
				d.dog.fire("the deadman reset the node: " + a.Why.Text())
				d.mu.Lock()
				d.hangUp()
				d.mu.Unlock()
			})
			d.cancel()
			return 0
		}
	}
	return 0
}

func (d *Deadman) flush() {
	var m wire.Message
	for d.k.Out(&m) {
		if d.agent == nil {
			continue
		}
		select {
		case d.agent.out <- m:
		default:
			d.hangUp()
		}
	}
}

// nonce returns a new nonce. Tests only need nonces to be distinct.
func (d *Deadman) nonce() lease.Nonce {
	d.drawn++
	var seed [16]byte
	binary.BigEndian.PutUint64(seed[:], d.drawn)
	binary.BigEndian.PutUint64(seed[8:], uint64(d.o.Clock.Now()))
	sum := sha256.Sum256(seed[:])
	return lease.Nonce(sum[:16])
}
