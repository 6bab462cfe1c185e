package deadman

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/fencing/watchdog"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

// Settings are the timings and the mode for a deadman.
type Settings = lease.Settings

// Info describes a deadman's watchdog and current state.
type Info struct {
	Class    lease.Class
	Watchdog time.Duration // the device's timeout; doubled if no other process holds its descriptor, and if the device may fire late
	Mode     lease.Mode
	Armed    bool
	Pid      int
	Warnings []string // problems reported by its process, one sentence each
	Started  lease.Instant

	Reported []wire.Warning // the values behind Warnings

	ArmedAt   lease.Instant // when the current arming started; 0 if disarmed. Only a grant requested after it allows a first start
	Device    time.Duration // the timeout in force at the device, never doubled
	Held      bool          // somebody else holds the device's descriptor too
	TakenOver bool          // the device was inherited from a dead deadman: armed until Disarm, whatever runs here
	NoWayOut  bool          // the device cannot be stopped
	Fired     bool          // the device reports that it caused the last reset
	// Slack is how long after Watchdog the device may fire.
	Slack lease.Slack
}

// Deadman returns what a lease.Pacer needs to know.
func (i Info) Deadman() lease.Deadman {
	return lease.Deadman{Armed: i.Armed, Class: i.Class, Device: i.Device, Counted: i.Watchdog, Slack: i.Slack}
}

// A Request must be relayed to the leader immediately. At is t_req, on this machine's boot-time clock.
type Request struct {
	Nonce lease.Nonce
	At    lease.Instant
}

// An Event is something that happened in the deadman.
type Event struct {
	At     lease.Instant
	Reason wire.Reason
	Text   string
	Reset  bool // the deadman resets the node now
}

// Status holds a deadman's statistics.
type Status struct {
	Granted   lease.Instant // t_req of the newest grant taken, 0 before the first
	PettedAt  lease.Instant // when the newest pet ended
	Margin    time.Duration // time left on the kill timer when the latest pet under a grant finished
	MinMargin time.Duration // the smallest Margin, 0 before the first
	Pets      uint64
	Asked     uint64 // requests
	Taken     uint64 // grants taken
	Late      uint64 // grants that came too late
	Refused   uint64 // grants refused for another reason
}

// Errors returned by Client methods. A refusal by the deadman is an *AnswerError.
var (
	ErrClosed   = errors.New("the connection to the deadman has ended")
	ErrNoAnswer = errors.New("the deadman did not answer in time")
	ErrOutdated = errors.New("the running deadman is of a release that is too old. Replace it with: systemctl kill --signal=KILL holdfast-deadman")
)

// An AnswerError is a refusal by the deadman.
type AnswerError struct{ Code wire.Code }

func (e *AnswerError) Error() string { return e.Code.Text() }

// answerTime bounds every wait for the deadman, which answers within microseconds unless it is stopped or gone.
const answerTime = 2 * time.Second

// A Client is one connection to a deadman. It is safe for concurrent use. A dead connection is never revived; call
// Connect again, and the deadman voids the old connection's requests.
type Client struct {
	conn     net.Conn
	requests chan Request
	events   chan Event
	done     chan struct{}
	write    sync.Mutex
	holding  syncs.Reading[struct{}]

	mu      sync.Mutex
	err     error
	seq     uint32
	waiting map[uint32]chan wire.Code
	state   wire.State
	known   chan struct{} // closed at the first Info
	figures wire.Figures
}

// Connect connects to the deadman on the socket and sends it the settings, which must fit its watchdog. If the deadman
// is armed and the settings need a different watchdog timeout, it sets that timeout with its next pet, after Connect
// has returned.
func Connect(ctx context.Context, socket string, s Settings) (*Client, error) {
	var d net.Dialer
	conn, err := d.DialContext(ctx, "unix", socket)
	if err != nil {
		return nil, fmt.Errorf("connect to the deadman (check that cldeadman is running): %w", err)
	}
	return Attach(ctx, conn, s)
}

// Attach is like Connect but uses an existing connection, which it closes on error.
func Attach(ctx context.Context, conn net.Conn, s Settings) (*Client, error) {
	c := &Client{
		conn: conn, requests: make(chan Request, 16), events: make(chan Event, 64), done: make(chan struct{}),
		waiting: map[uint32]chan wire.Code{}, known: make(chan struct{}),
	}
	go c.read()
	err := c.settings(ctx, s, false)
	if err == nil {
		err = c.awaitInfo(ctx)
	}
	if err != nil {
		c.Close()
		<-c.done
		return nil, err
	}
	return c, nil
}

func (c *Client) awaitInfo(ctx context.Context) error {
	select {
	case <-c.known:
		return nil
	case <-c.done:
		return c.Err()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Update changes the deadman's settings. While it is armed, a new watchdog timeout is set with the next pet, so Update
// returns only after a timely grant. Changes that delay a proof (a larger watchdog timeout or age) must be committed
// before Update, and changes that bring it forward after it. Info then returns the timeout in force.
func (c *Client) Update(ctx context.Context, s Settings) error { return c.settings(ctx, s, true) }

// settings sends settings to the deadman. If final is set, it waits until they are in force rather than just accepted.
func (c *Client) settings(ctx context.Context, s Settings, final bool) error {
	if bad := s.Params.Validate(); len(bad) > 0 {
		return fmt.Errorf("send settings to the deadman: %w", errors.Join(bad...))
	}
	if s.Mode != lease.ModeReset && s.Mode != lease.ModeEvent {
		return fmt.Errorf("send settings to the deadman: mode %q is unknown; use %s or %s", s.Mode, lease.ModeReset, lease.ModeEvent)
	}
	p := s.Params
	err := c.ask(ctx, "send settings to the deadman", wire.Message{Kind: wire.Hello, Settings: wire.Settings{
		Watchdog: p.Watchdog, Hard: p.Hard, MaxAge: p.MaxAge, Margin: p.Margin, Renew: p.Renew, ModeEvent: s.Mode == lease.ModeEvent,
	}}, final)
	if DeviceRefused(err) {
		return fmt.Errorf("%w: its watchdog does not support the timeout %v; choose another profile or watchdog_timeout", err, p.Watchdog)
	}
	return err
}

// DeviceRefused reports whether settings were refused because the watchdog does not accept their timeout.
func DeviceRefused(err error) bool {
	answer, ok := errors.AsType[*AnswerError](err)
	return ok && (answer.Code == wire.DeviceFailed || answer.Code == wire.ShortWatchdog)
}

// Info returns the deadman's latest description of itself.
func (c *Client) Info() Info {
	c.mu.Lock()
	s := c.state
	c.mu.Unlock()
	notes := s.Warnings[:]
	i := Info{
		Class: lease.Process, Watchdog: s.Watchdog, Mode: lease.ModeReset, Armed: s.Armed, Pid: int(s.Pid), Started: s.Started,
		ArmedAt: s.ArmedAt, Device: s.Watchdog, Held: s.Held, TakenOver: s.TakenOver, NoWayOut: s.NoWayOut,
		Fired: s.Fired,
	}
	if s.ModeEvent {
		i.Mode = lease.ModeEvent
	}
	if outdated(s) { // nobody knows when its device fires, so time proves nothing
		i.Warnings = []string{ErrOutdated.Error()}
	} else if s.Independent {
		i.Class = lease.Independent
		i.Slack = wire.SlackOf(notes)
		if !s.Held { // the deadman's death closes the device, and closing pets it once more
			i.Watchdog *= 2
			i.Slack.Fixed *= 2
		}
		if slices.Contains(notes, wire.CountsTwice.Warning()) {
			i.Watchdog *= 2
		}
	}
	for _, w := range notes {
		if text := w.Text(); text != "" {
			i.Warnings, i.Reported = append(i.Warnings, text), append(i.Reported, w)
		}
	}
	return i
}

// outdated reports whether the deadman drives a real watchdog without knowing how late its driver may fire. An upgrade
// leaves the deadman running, so it may be older than the last release.
func outdated(s wire.State) bool {
	return s.Independent && !s.Has(wire.ByLab) && !s.Has(wire.KnowsHabits)
}

// ResetNode resets the node without the deadman, using the method that the deadman reported. It is for an agent whose
// deadman is gone or has failed to act. device comes from the node file. It returns only on failure, or just before the
// reset.
func (c *Client) ResetNode(device string) error {
	c.mu.Lock()
	s := c.state
	c.mu.Unlock()
	switch {
	case s.Has(wire.BySystem):
		return watchdog.ResetBySystem()
	case s.Has(wire.ByLab):
		return watchdog.ResetByLab(device)
	}
	return errors.New("reset the node without its deadman: the deadman has not reported how to do it")
}

// Requests delivers the deadman's requests. If they are not consumed, the oldest is dropped.
func (c *Client) Requests() <-chan Request { return c.requests }

// Events delivers the deadman's events. If they are not consumed, the oldest is dropped.
func (c *Client) Events() <-chan Event { return c.events }

// Paused reports whether the event says that the machine's clocks were paused and that the node keeps running.
func (e Event) Paused() bool { return e.Reason == wire.ClockLost && !e.Reset }

// Renew asks the deadman for an extra request. The request comes no sooner than 20 ms after the previous one.
func (c *Client) Renew() { _ = c.send(wire.Message{Kind: wire.Renew}) } // Done reports a dead connection

// Grant passes the leader's answer to a request to the deadman. It returns nil only if the deadman accepted it and has
// petted; only then does the grant allow anything. If next is positive, the deadman asks again after that time, so that
// the requests of many nodes coincide. It never asks later than it would by itself, nor sooner than 20 ms after its
// last request.
func (c *Client) Grant(nonce lease.Nonce, leaderBoot string, leaderTime lease.Instant, next time.Duration) error {
	digest := sha256.Sum256([]byte(leaderBoot))
	m := wire.Message{Kind: wire.Grant, Nonce: nonce, Time: leaderTime, Next: min(max(next, 0), wire.MaxNext)}
	copy(m.Boot[:], digest[:])
	return c.call(context.Background(), "send a grant to the deadman", m)
}

// Arm makes the deadman pet only under grants that it requests from now on. Arming an armed deadman changes nothing; in
// particular, it does not extend the lease. An outdated deadman is not armed.
func (c *Client) Arm(ctx context.Context) error {
	c.mu.Lock()
	s := c.state
	c.mu.Unlock()
	if outdated(s) && !s.Armed {
		return fmt.Errorf("arm the deadman: %w", ErrOutdated)
	}
	return c.call(ctx, "arm the deadman", wire.Message{Kind: wire.Arm})
}

// Disarm makes the deadman pet unconditionally. The caller must have verified that everything on this node has stopped.
func (c *Client) Disarm(ctx context.Context) error {
	return c.call(ctx, "disarm the deadman", wire.Message{Kind: wire.Disarm})
}

// HoldsSomething tells an armed deadman whether this node has started anything during this arming. If it has not and no
// grant arrives, the deadman disarms instead of resetting the node. HoldsSomething must therefore be called, and return
// nil, before the first step of a start.
func (c *Client) HoldsSomething(started bool) error {
	tell := func() (struct{}, error) {
		return struct{}{}, c.call(context.Background(), "report to the deadman whether groups were started", wire.Message{Kind: wire.Holds, Started: started})
	}
	if !started {
		_, err := tell()
		return err
	}
	// The deadman ends a connection on which hundreds of answers wait, so groups that start at once share a report.
	_, err := c.holding.Fresh(tell)
	return err
}

// Reset makes the deadman reset the node immediately or, in mode e, raise the event. It is for a node that the cluster
// has declared dead, or that must give up resources it cannot release. It returns nil if the deadman will comply.
func (c *Client) Reset() error {
	err := c.call(context.Background(), "ask the deadman for a reset", wire.Message{Kind: wire.Reset})
	var answer *AnswerError
	if errors.As(err, &answer) && answer.Code == wire.Resetting {
		return nil
	}
	return err
}

// Status returns the statistics as of the last grant.
func (c *Client) Status() Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.figures
	return Status{Granted: f.Granted, PettedAt: f.PettedAt, Margin: f.Margin, MinMargin: f.MinMargin, Pets: f.Pets,
		Asked: f.Asked, Taken: f.Taken, Late: f.Late, Refused: f.Refused}
}

// Done is closed when the connection has died.
func (c *Client) Done() <-chan struct{} { return c.done }

// Err returns the reason why the connection died, or nil while it is alive.
func (c *Client) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// Close closes the connection. An armed deadman keeps counting down.
func (c *Client) Close() error { return c.conn.Close() }

// TestWatchdog would measure how long this machine survives after its last pet, by letting the watchdog reset it. It
// always fails, because that test must be run from another node.
func (c *Client) TestWatchdog(context.Context) error {
	return fmt.Errorf("measure the watchdog: %w: run the test from another node, because it resets this one", errors.ErrUnsupported)
}

// call sends a frame and waits for its final answer.
func (c *Client) call(ctx context.Context, doing string, m wire.Message) error {
	return c.ask(ctx, doing, m, true)
}

// ask sends a frame and waits for an answer: the final one if final is set, otherwise any.
func (c *Client) ask(ctx context.Context, doing string, m wire.Message, final bool) error {
	answer := make(chan wire.Code, 2)
	if ctx.Err() != nil { // otherwise a fast answer would hide the cancellation
		return fmt.Errorf("%s: %w", doing, context.Cause(ctx))
	}
	c.mu.Lock()
	c.seq++
	m.Seq = c.seq
	c.waiting[m.Seq] = answer
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		delete(c.waiting, m.Seq)
		c.mu.Unlock()
	}()
	if err := c.send(m); err != nil {
		return fmt.Errorf("%s: %w", doing, err)
	}
	// Settings may have to wait for the next grant; everything else is answered at once.
	var timeout <-chan time.Time
	if m.Kind != wire.Hello {
		t := time.NewTimer(answerTime)
		defer t.Stop()
		timeout = t.C
	}
	for {
		select {
		case code := <-answer:
			switch {
			case code == wire.OK, code == wire.Pending && !final:
				return nil
			case code == wire.Pending:
				continue
			}
			return fmt.Errorf("%s: %w", doing, &AnswerError{Code: code})
		case <-c.done:
			return fmt.Errorf("%s: %w", doing, c.Err())
		case <-ctx.Done():
			return fmt.Errorf("%s: %w", doing, context.Cause(ctx))
		case <-timeout:
			return fmt.Errorf("%s: %w", doing, ErrNoAnswer)
		}
	}
}

func (c *Client) send(m wire.Message) error {
	var b [wire.Size]byte
	wire.Encode(&m, &b)
	c.write.Lock()
	defer c.write.Unlock()
	if err := c.conn.SetWriteDeadline(time.Now().Add(answerTime)); err != nil {
		return ErrClosed
	}
	if _, err := c.conn.Write(b[:]); err != nil {
		c.conn.Close() // half a frame may be out: nothing can follow it
		return fmt.Errorf("%w: %w", ErrClosed, err)
	}
	return nil
}

// read receives the deadman's frames until the connection dies.
func (c *Client) read() {
	err := c.readFrames()
	c.conn.Close()
	c.mu.Lock()
	c.err = fmt.Errorf("%w: %w", ErrClosed, err)
	c.mu.Unlock()
	close(c.done)
}

func (c *Client) readFrames() error {
	var b [wire.Size]byte
	var m wire.Message
	for {
		if _, err := io.ReadFull(c.conn, b[:]); err != nil {
			return err
		}
		if err := wire.Decode(&b, &m); err != nil {
			return err
		}
		c.take(&m)
	}
}

func (c *Client) take(m *wire.Message) {
	switch m.Kind {
	case wire.Request:
		push(c.requests, Request{Nonce: m.Nonce, At: m.At})
	case wire.Event:
		push(c.events, Event{At: m.At, Reason: m.Reason, Text: m.Reason.Text(), Reset: m.Dooms})
	case wire.Info:
		c.mu.Lock()
		c.state = m.State.WithoutSlack()
		select {
		case <-c.known:
		default:
			close(c.known)
		}
		c.mu.Unlock()
	case wire.Status:
		c.mu.Lock()
		c.figures = m.Figures
		c.mu.Unlock()
	case wire.Ack:
		c.mu.Lock()
		if answer := c.waiting[m.Seq]; answer != nil {
			select {
			case answer <- m.Code:
			default: // more answers than a deadman gives
			}
			if m.Code != wire.Pending {
				delete(c.waiting, m.Seq)
			}
		}
		c.mu.Unlock()
	}
}

// push sends v on a channel that only this goroutine writes to. If the channel is full, the oldest value is dropped.
func push[T any](ch chan T, v T) {
	for {
		select {
		case ch <- v:
			return
		default:
		}
		select {
		case <-ch:
		default:
		}
	}
}
