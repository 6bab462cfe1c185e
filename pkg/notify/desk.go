package notify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
)

const (
	saveEvery   = 500 * time.Millisecond // the book is written, and shared, at most so often
	idleLook    = 15 * time.Second       // how often it looks without being woken: ages
	gatherLimit = time.Second            // for the others' books, when a leader begins
	shareLimit  = 2 * time.Second
)

// A View is what the desk sees of the cluster.
type View struct {
	Definition *cluster.Definition // nil: not known yet
	Events     []Event             // after the mark that was asked for, oldest first
	Last       uint64              // the newest event
	// Ready says that this node leads, and that what it sees is not older than its term.
	Ready bool
}

// Config is what a desk needs of the rest of the daemon. All functions are called by goroutines of the desk.
type Config struct {
	Node, ClusterID string
	Kept            []byte             // the book as this node kept it; nil: none
	Keep            func([]byte) error // writes it, durably
	Now             func() time.Time
	Log             *slog.Logger
	View            func(after uint64) View
	Send            func(ctx context.Context, m *cluster.Method, contact string, msg *Message) error
	Share           func(ctx context.Context, book []byte)     // gives it to the other members, as far as they are there
	Gather          func(ctx context.Context) (books [][]byte) // asks them for theirs
	Told            func(method, result string)                // "delivered", "failed" (a try) or "given_up"
	Failing         func([]Failure)                            // gets all present failures after each look; it must not block
}

// A Desk keeps this node's book and, while the node leads, tells. Its methods may be called by any goroutine, and do not wait for a
// receiver, a disk or another node.
type Desk struct {
	c    Config
	wake chan struct{}
	wg   sync.WaitGroup

	mu      sync.Mutex
	book    *Book
	lead    *lead
	dirty   bool // the book differs from what was kept
	saving  bool
	saved   time.Time
	telling map[string]bool      // methods that tell just now
	failing map[string]int       // failures of a method one after another
	paused  map[string]time.Time // methods whose receiver is left alone until then
}

// lead is one term in which this node tells.
type lead struct {
	ctx      context.Context
	term     uint64
	gathered bool
}

// New makes a desk. A book that cannot be read is begun anew, and the log says so.
func New(c Config) *Desk {
	d := &Desk{c: c, wake: make(chan struct{}, 1), telling: map[string]bool{}, failing: map[string]int{}, paused: map[string]time.Time{},
		book: &Book{Cluster: c.ClusterID}}
	if c.Kept != nil {
		b, err := decode(c.Kept)
		switch {
		case err != nil:
			c.Log.Error("starting with an empty notification queue because the old one cannot be read; messages that another node has queued, too, are still sent", "error", err)
		case b.Cluster == c.ClusterID:
			d.book = b
		}
	}
	return d
}

// Wake lets the desk look. It never blocks. A nil desk does nothing.
func (d *Desk) Wake() {
	if d == nil {
		return
	}
	select {
	case d.wake <- struct{}{}:
	default:
	}
}

// Run does all the work, until the context ends; then it has ended what it began.
func (d *Desk) Run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			d.wg.Wait()
			d.mu.Lock()
			defer d.mu.Unlock()
			if raw, err := d.book.encode(); err == nil && d.dirty {
				d.keep(raw)
			}
			return
		case <-d.wake:
		case <-timer.C:
		}
		timer.Reset(d.pass(ctx))
	}
}

// Lead begins a term of this node's leadership, which ends with its context.
func (d *Desk) Lead(ctx context.Context, term uint64) {
	l := &lead{ctx: ctx, term: term}
	d.mu.Lock()
	d.lead = l
	clear(d.failing)
	clear(d.paused)
	d.mu.Unlock()
	d.Wake()
}

// Adopt takes the leader's book in place of an older one. What the history has had since is entered again at the next look.
func (d *Desk) Adopt(raw []byte) error {
	b, err := decode(raw)
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.adopt(b) {
		d.dirty = true
		d.Wake()
	}
	return nil
}

func (d *Desk) adopt(b *Book) bool {
	if b.Cluster != d.c.ClusterID || !b.Begun || !b.newer(d.book) {
		return false
	}
	d.book = b
	return true
}

// Book is this node's copy, for a new leader.
func (d *Desk) Book() ([]byte, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.book.encode()
}

// Look is a copy of the book for people, and whether this node is the one that tells.
func (d *Desk) Look() (*Book, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.book.clone(), d.leads()
}

// Test tells the method's contacts something that has not happened. The node must lead. id names the test in the records.
func (d *Desk) Test(def *cluster.Definition, method, id, who string) error {
	m := def.Method(method)
	if m == nil || m.Type != cluster.MethodNotify {
		return fmt.Errorf("no method %q of type notify exists", method)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.leads() {
		return errors.New("this node is not the leader")
	}
	if d.book.has(method, id) {
		return nil // asked again
	}
	delete(d.paused, method)
	d.book.enter(m, Item{ID: id, Event: TestEvent, At: d.c.Now(), Node: d.c.Node, Severity: cluster.SeverityInfo,
		Reason: "This is a test of the notification method " + method + ", started by " + who + ". No action is needed"}, d.c.Node, d.c.Now())
	d.changed()
	d.Wake()
	return nil
}

// leads reports whether this node tells. Called with the lock.
func (d *Desk) leads() bool { return d.lead != nil && d.lead.ctx.Err() == nil && d.lead.gathered }

// changed notes that the book is another one. Called with the lock.
func (d *Desk) changed() {
	d.dirty = true
	if d.lead != nil && d.book.Term == d.lead.term {
		d.book.Sequence++
	}
}

// pass looks at what is new, and does what is due. It returns when to look again.
func (d *Desk) pass(ctx context.Context) time.Duration {
	d.mu.Lock()
	mark := d.book.Mark
	d.mu.Unlock()
	view := d.c.View(mark)
	now := d.c.Now()

	d.mu.Lock()
	defer d.mu.Unlock()
	if view.Definition == nil {
		return idleLook
	}
	if l := d.lead; l != nil && l.ctx.Err() == nil && !l.gathered && view.Ready {
		d.begin(ctx, l)
	}
	if d.leads() && view.Ready && view.Last < d.book.Mark { // a forced configuration has cut the history
		d.book.Mark = view.Last
		d.changed()
		d.Wake()
	}
	// With another mark meanwhile, by another book, these are not the events that it lacks.
	if d.book.Mark == mark && d.book.take(view.Definition, view.Events, view.Last, d.c.Node, now) {
		d.changed()
	}
	next := idleLook
	if d.leads() && view.Ready {
		next = d.tell(ctx, view.Definition, now)
	}
	d.c.Failing(d.book.failures(view.Definition))
	if wait := d.save(now); wait > 0 {
		next = min(next, wait)
	}
	return next
}

// begin asks the others for their books, beside the desk. Called with the lock.
func (d *Desk) begin(ctx context.Context, l *lead) {
	if d.telling[""] {
		return
	}
	d.telling[""] = true // no method is called so
	d.wg.Go(func() {
		ask, cancel := context.WithTimeout(l.ctx, gatherLimit)
		stop := context.AfterFunc(ctx, cancel)
		books := d.c.Gather(ask)
		stop()
		cancel()
		d.mu.Lock()
		defer d.mu.Unlock()
		defer d.Wake()
		delete(d.telling, "")
		for _, raw := range books {
			if b, err := decode(raw); err != nil {
				d.c.Log.Warn("ignoring the notification queue of another node", "error", err)
			} else {
				d.adopt(b)
			}
		}
		if l.ctx.Err() != nil || d.lead != l {
			return
		}
		// This node has committed an entry of its term, so a book of a later one is of a leader that a forced configuration has cut off;
		// or this node leads no longer and will hear so: then the other's book, which has the later number, takes the place of this one.
		l.term = max(l.term, d.book.Term+1)
		l.gathered = true
		d.book.Term, d.book.Sequence = l.term, 1
		d.dirty = len(d.book.Items)+len(d.book.Records)+len(d.book.Counts) > 0
	})
}

// tell gives up what is hopeless and lets each method tell that has something to tell. Called with the lock.
func (d *Desk) tell(ctx context.Context, def *cluster.Definition, now time.Time) time.Duration {
	ended := d.book.expire(def, d.c.Node, now)
	for _, r := range ended {
		d.gaveUp(r)
	}
	if len(ended) > 0 {
		d.changed()
	}
	next := idleLook
	for i := range def.Methods {
		m := &def.Methods[i]
		if m.Type != cluster.MethodNotify || d.telling[m.Name] {
			continue
		}
		if wait := d.paused[m.Name].Sub(now); wait > 0 {
			next = min(next, wait)
			continue
		}
		at, due := d.book.due(m.Name, now)
		if at < 0 {
			if !due.IsZero() {
				next = min(next, due.Sub(now))
			}
			continue
		}
		item, l := d.book.Items[at], d.lead
		msg := d.message(def, m, &item)
		d.telling[m.Name] = true
		d.wg.Go(func() {
			send, cancel := context.WithCancel(l.ctx)
			defer cancel()
			defer context.AfterFunc(ctx, cancel)()
			err := d.c.Send(send, m, item.Contact, msg)
			d.settle(send, m.Name, item.key(), err)
		})
	}
	return max(next, time.Millisecond)
}

func (d *Desk) message(def *cluster.Definition, m *cluster.Method, i *Item) *Message {
	msg := &Message{ID: d.c.ClusterID + "." + i.ID, Cluster: def.Name, ClusterID: d.c.ClusterID, Event: i.Event, EventID: i.EventID, At: i.At,
		Severity: i.Severity, Node: i.Node, Group: i.Group, Reason: i.Reason, Note: m.Text, Method: m.Name, By: d.c.Node}
	if h := cluster.FindHappening(i.Event); h != nil {
		msg.Advice = h.AdviceFor(i.Node, i.Group)
	}
	return msg
}

// settle notes what became of a try.
func (d *Desk) settle(ctx context.Context, method, key string, err error) {
	now := d.c.Now()
	d.mu.Lock()
	defer d.mu.Unlock()
	defer d.Wake()
	delete(d.telling, method)
	at := d.book.find(key)
	if at < 0 {
		return // another leader's book has taken its place, and this one's
	}
	i := &d.book.Items[at]
	if err != nil && ctx.Err() != nil {
		return // cut off with the leadership: the next one tells
	}
	i.Tries++
	if err == nil {
		delete(d.failing, method)
		delete(d.paused, method)
		d.c.Log.Info("notification sent", "method", method, "contact", i.Contact, "event", i.Event, "id", i.ID, "tries", i.Tries)
		if r := d.book.end(at, Delivered, "", d.c.Node, now); r.Event == TestEvent {
			d.book.hurry(method, r.Contact) // an operator has repaired the receiver
		}
		d.c.Told(method, "delivered")
		d.changed()
		return
	}
	i.Last = cut(line(err.Error()), maxDetail)
	c := d.book.count(method)
	c.Failed++
	c.Error, c.ErrorAt = i.Last, now
	if errors.Is(err, ErrRefused) { // it answers: others need not wait for this one
		i.Due = now.Add(pause(i.Tries))
		delete(d.failing, method)
	} else {
		d.failing[method]++
		d.paused[method] = now.Add(pause(d.failing[method]))
	}
	if i.Tries == 1 || d.failing[method] == 1 {
		d.c.Log.Warn("a notification could not be sent; trying again", "method", method, "contact", i.Contact, "event", i.Event, "id", i.ID, "error", i.Last)
	}
	d.c.Told(method, "failed")
	d.changed()
}

func (d *Desk) gaveUp(r Record) {
	d.c.Log.Error("a notification was not sent", "method", r.Method, "contact", r.Contact, "event", r.Event, "id", r.ID, "why", r.Detail)
	d.c.Told(r.Method, "given_up")
}

// save writes the book and gives it to the others, beside the desk, and says how long to wait until it may. Called with the lock.
func (d *Desk) save(now time.Time) time.Duration {
	if !d.dirty || d.saving {
		return 0
	}
	if wait := saveEvery - now.Sub(d.saved); wait > 0 && wait <= saveEvery {
		return wait
	}
	raw, err := d.book.encode()
	if err != nil {
		d.c.Log.Error("the notification queue cannot be written", "error", err)
		return 0
	}
	d.dirty, d.saving, d.saved = false, true, now
	var l *lead
	if d.leads() {
		l = d.lead
	}
	d.wg.Go(func() {
		d.keep(raw)
		if l != nil {
			ctx, cancel := context.WithTimeout(l.ctx, shareLimit)
			d.c.Share(ctx, raw)
			cancel()
		}
		d.mu.Lock()
		defer d.mu.Unlock()
		d.saving = false
		d.Wake()
	})
	return 0
}

func (d *Desk) keep(raw []byte) {
	if err := d.c.Keep(raw); err != nil {
		d.c.Log.Warn("the notification queue cannot be saved; after a restart, the latest notifications are sent again", "error", err)
	}
}
