package notify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

const (
	saveEvery   = 500 * time.Millisecond // the queue is saved and shared at most this often
	idlePace    = 15 * time.Second       // between passes without a wake-up; messages expire meanwhile
	judgeEvery  = time.Second
	gatherLimit = time.Second // how long a new leader waits for the queues of the others
)

// A View is the dispatcher's view of the cluster.
type View struct {
	Definition *cluster.Definition // nil if not known yet
	Events     []Event             // those after the given id, oldest first
	Last       uint64              // the id of the newest event
	// Ready is true if this node leads and has applied all entries of earlier terms.
	Ready bool
}

// A Host is the daemon in which a dispatcher runs.
type Host interface {
	Name() string
	Wall() time.Time
	Log() *slog.Logger
	// Recover is deferred in each goroutine of the dispatcher, and decides what a panic means.
	Recover()
	History(after uint64) View
	// Problems returns the warnings and errors of clmgr check, unless this node does not know the state.
	Problems() (list []Problem, known bool)
	Send(ctx context.Context, m *cluster.Method, contact string, msg *Message) error
	// Count counts a result: "delivered", "failed" (one attempt) or "given_up".
	Count(method, result string)
	// Failing gets all current failures after each pass. It must not block.
	Failing([]Failure)
}

// A Ledger stores the queue and exchanges it with the other members, through the dispatcher's Encode and Merge.
type Ledger interface {
	Save() error
	Publish(ctx context.Context) error
	Gather(ctx context.Context, term uint64) bool
	// CatchUp merges the leader's queue, if a leader answers.
	CatchUp(ctx context.Context)
}

// A Dispatcher keeps this node's queue, and sends its messages while the node leads. Its methods may be called
// concurrently, and never wait for a receiver, a disk or another node.
type Dispatcher struct {
	host      Host
	clusterID string
	ledger    Ledger // set by Run
	wake      chan struct{}
	wg        sync.WaitGroup
	judged    time.Time // when Run last asked for the problems

	mu        sync.Mutex
	queue     *Queue
	lead      *lead
	dirty     bool // the queue differs from its file
	saving    bool
	gathering bool
	saved     time.Time
	catchUp   catchUp
	sending   map[string]bool      // methods with an attempt under way
	failing   map[string]int       // consecutive failures of each method
	paused    map[string]time.Time // methods that are not retried until the given time
}

// catchUp paces a follower's questions for the leader's queue.
type catchUp struct {
	mark  uint64 // of the queue when the questions began
	tries int
	due   time.Time
}

// lead is one term in which this node sends.
type lead struct {
	ctx      context.Context
	term     uint64
	gathered bool
}

// New creates a dispatcher with an empty queue.
func New(host Host, clusterID string) *Dispatcher {
	return &Dispatcher{host: host, clusterID: clusterID, wake: make(chan struct{}, 1), queue: &Queue{Cluster: clusterID},
		sending: map[string]bool{}, failing: map[string]int{}, paused: map[string]time.Time{}}
}

// Load restores the queue that this node has saved. Unlike Merge it accepts one that no leader has numbered.
func (d *Dispatcher) Load(raw []byte) error {
	q, err := decode(raw)
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if q.Cluster == d.clusterID {
		d.queue = q
	}
	return nil
}

// Wake triggers a pass. It never blocks.
func (d *Dispatcher) Wake() { syncs.Wake(d.wake) }

// Run dispatches until the context ends. Then it waits for its goroutines and saves the queue.
func (d *Dispatcher) Run(ctx context.Context, ledger Ledger) {
	d.ledger = ledger
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			d.wg.Wait()
			d.mu.Lock()
			dirty := d.dirty
			d.mu.Unlock()
			if dirty {
				d.warnUnsaved(ledger.Save())
			}
			return
		case <-d.wake:
		case <-timer.C:
		}
		timer.Reset(d.pass(ctx))
	}
}

// Lead starts a term of this node's leadership, which ends with its context.
func (d *Dispatcher) Lead(ctx context.Context, term uint64) {
	l := &lead{ctx: ctx, term: term}
	d.mu.Lock()
	d.lead = l
	clear(d.failing)
	clear(d.paused)
	d.mu.Unlock()
	d.Wake()
}

// Merge replaces the queue with that of another node, if that is newer. The next pass adds the events that it lacks.
func (d *Dispatcher) Merge(raw []byte) error {
	q, err := decode(raw)
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if q.Cluster == d.clusterID && q.Begun && q.newer(d.queue) {
		d.queue = q
		d.Wake()
	}
	return nil
}

// Encode returns the queue as it is stored and sent.
func (d *Dispatcher) Encode() ([]byte, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.queue.encode()
}

// Snapshot returns a copy of the queue, and whether this node is the one that sends.
func (d *Dispatcher) Snapshot() (*Queue, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.queue.clone(), d.leads()
}

// Test queues a test message for the method's contacts, under the given id. The node must lead.
func (d *Dispatcher) Test(def *cluster.Definition, method, id, who string) error {
	m := def.Method(method)
	if m == nil || m.Type != cluster.MethodNotify {
		return fmt.Errorf("no method %q of type notify exists", method)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.leads() {
		return errors.New("this node is not the leader")
	}
	if d.queue.has(method, id) {
		return nil // a repeated request
	}
	delete(d.paused, method)
	d.queue.enter(m, Item{ID: id, Event: TestEvent, At: d.host.Wall(), Node: d.host.Name(), Severity: cluster.SeverityInfo,
		Reason: "This is a test of the notification method " + method + ", started by " + who + ". No action is needed"}, d.host.Name(), d.host.Wall())
	d.changed()
	d.Wake()
	return nil
}

// leads reports whether this node sends. The caller holds mu.
func (d *Dispatcher) leads() bool { return d.lead != nil && d.lead.ctx.Err() == nil && d.lead.gathered }

// changed marks the queue as changed. The caller holds mu.
func (d *Dispatcher) changed() {
	d.dirty = true
	if d.lead != nil && d.queue.Term == d.lead.term {
		d.queue.Sequence++
	}
}

// pass queues new events and sends what is due. It returns the time until the next pass.
func (d *Dispatcher) pass(ctx context.Context) time.Duration {
	d.mu.Lock()
	mark, leads := d.queue.Mark, d.leads()
	d.mu.Unlock()
	view := d.host.History(mark)
	problems, known, put := d.judge(view, leads)
	now := d.host.Wall()

	d.mu.Lock()
	defer d.mu.Unlock()
	if view.Definition == nil {
		return idlePace
	}
	if l := d.lead; l != nil && l.ctx.Err() == nil && !l.gathered && view.Ready {
		d.gather(ctx, l)
	}
	if d.leads() && view.Ready && view.Last < d.queue.Mark { // a forced configuration has truncated the history
		d.queue.Mark = view.Last
		d.changed()
		d.Wake()
	}
	// If Merge has replaced the queue meanwhile, these are not the events that it lacks.
	if d.queue.Mark == mark && d.queue.take(view.Definition, view.Events, view.Last, problems, d.host.Name(), now) {
		d.changed()
	}
	next := idlePace
	if d.leads() && view.Ready {
		changed, pending := false, put
		if known {
			changed, pending = d.queue.review(view.Definition, problems, d.host.Name(), now)
		}
		if changed {
			d.changed()
		}
		if next = d.dispatch(ctx, view.Definition, now); pending {
			next = min(next, judgeEvery)
		}
	} else if !view.Ready && len(d.queue.Items) > 0 {
		next = min(next, d.askLeader(ctx, now))
	}
	d.host.Failing(d.queue.failures(view.Definition))
	if wait := d.save(now); wait > 0 {
		next = min(next, wait)
	}
	return next
}

// judge asks for the problems if a method needs them. That takes time, so without a new alarm it may be put off.
func (d *Dispatcher) judge(view View, leads bool) (problems []Problem, known, putOff bool) {
	def := view.Definition
	if def == nil || !slices.ContainsFunc(def.Methods, func(m cluster.Method) bool { return m.Type == cluster.MethodNotify }) {
		return nil, def != nil, false
	}
	alarms := slices.ContainsFunc(view.Events, func(e Event) bool { return def.SeverityOf(e.Name).AtLeast(cluster.SeverityWarning) })
	if !alarms && (!leads || time.Since(d.judged) < judgeEvery) {
		return nil, false, true
	}
	d.judged = time.Now()
	problems, known = d.host.Problems()
	return problems, known, false
}

// askLeader fetches the leader's queue while this one has waiting messages, and returns the time until the next try. A
// node that was away has missed their delivery. When the leader failed, it would send them again, and report its own
// death before the leader's. The caller holds mu.
func (d *Dispatcher) askLeader(ctx context.Context, now time.Time) time.Duration {
	c := &d.catchUp
	if c.tries == 0 || c.mark != d.queue.Mark {
		*c = catchUp{mark: d.queue.Mark, tries: 1, due: now.Add(firstPause)} // the leader's own news usually comes first
	}
	if wait := c.due.Sub(now); wait > 0 && wait <= longPause {
		return wait
	}
	c.tries++
	c.due = now.Add(pause(c.tries))
	d.wg.Go(func() {
		defer d.host.Recover()
		d.ledger.CatchUp(ctx)
	})
	return pause(c.tries)
}

// gather fetches the queues of the others in the background. The caller holds mu.
func (d *Dispatcher) gather(ctx context.Context, l *lead) {
	if d.gathering {
		return
	}
	d.gathering = true
	term := l.term
	d.wg.Go(func() {
		defer d.host.Recover()
		ask, cancel := context.WithTimeout(l.ctx, gatherLimit)
		stop := context.AfterFunc(ctx, cancel)
		d.ledger.Gather(ask, term)
		stop()
		cancel()
		d.mu.Lock()
		defer d.mu.Unlock()
		defer d.Wake()
		d.gathering = false
		if l.ctx.Err() != nil || d.lead != l {
			return
		}
		// A queue of a later term comes from a leader that a forced configuration has cut off, so number past it. If
		// instead this node was deposed and does not know yet, the new leader's queue will replace this one.
		l.term = max(l.term, d.queue.Term+1)
		l.gathered = true
		d.queue.Term, d.queue.Sequence = l.term, 1
		d.dirty = len(d.queue.Items)+len(d.queue.Records)+len(d.queue.Counts) > 0
	})
}

// dispatch drops expired messages and starts one attempt for each method that has one due. The caller holds mu.
func (d *Dispatcher) dispatch(ctx context.Context, def *cluster.Definition, now time.Time) time.Duration {
	ended := d.queue.expire(def, d.host.Name(), now)
	for _, r := range ended {
		d.gaveUp(r)
	}
	if len(ended) > 0 {
		d.changed()
	}
	next := idlePace
	for i := range def.Methods {
		m := &def.Methods[i]
		if m.Type != cluster.MethodNotify || d.sending[m.Name] {
			continue
		}
		at, due := d.queue.due(m.Name, now)
		// Somebody is waiting for the result of a test, so it waits neither for older messages nor for the pause.
		test := slices.IndexFunc(d.queue.Items, func(x Item) bool {
			return x.Method == m.Name && x.Event == TestEvent && x.Tries == 0 && !x.Due.After(now)
		})
		if test >= 0 {
			at = test
		} else if wait := d.paused[m.Name].Sub(now); wait > 0 {
			next = min(next, wait)
			continue
		}
		if at < 0 {
			if !due.IsZero() {
				next = min(next, due.Sub(now))
			}
			continue
		}
		item, l := d.queue.Items[at], d.lead
		msg := d.message(def, m, &item)
		d.sending[m.Name] = true
		d.wg.Go(func() {
			defer d.host.Recover()
			send, cancel := context.WithCancel(l.ctx)
			defer cancel()
			defer context.AfterFunc(ctx, cancel)()
			err := d.host.Send(send, m, item.Contact, msg)
			d.settle(send, m.Name, item.key(), err)
		})
	}
	return max(next, time.Millisecond)
}

func (d *Dispatcher) message(def *cluster.Definition, m *cluster.Method, i *Item) *Message {
	msg := &Message{ID: d.clusterID + "." + i.ID, Cluster: def.Name, ClusterID: d.clusterID, Event: i.Event, EventID: i.EventID, At: i.At,
		Severity: i.Severity, Node: i.Node, Group: i.Group, Reason: i.Reason, Note: m.Text, Method: m.Name, By: d.host.Name()}
	if h := cluster.FindHappening(i.Event); h != nil {
		msg.Advice = h.AdviceFor(i.Node, i.Group)
	}
	return msg
}

// settle records the result of an attempt.
func (d *Dispatcher) settle(ctx context.Context, method, key string, err error) {
	now := d.host.Wall()
	d.mu.Lock()
	defer d.mu.Unlock()
	defer d.Wake()
	delete(d.sending, method)
	at := d.queue.find(key)
	if at < 0 {
		return // another leader's queue has replaced this one
	}
	i := &d.queue.Items[at]
	if err != nil && ctx.Err() != nil {
		return // the term has ended, so the next leader sends it
	}
	i.Tries++
	if err == nil {
		delete(d.failing, method)
		delete(d.paused, method)
		d.host.Log().Info("notification sent", "method", method, "contact", i.Contact, "event", i.Event, "id", i.ID, "tries", i.Tries)
		if r := d.queue.end(at, Delivered, "", d.host.Name(), now); r.Event == TestEvent {
			d.queue.hurry(method, r.Contact) // an operator has repaired the receiver
		}
		d.host.Count(method, "delivered")
		d.changed()
		return
	}
	i.Last = cut(line(err.Error()), maxDetail)
	c := d.queue.count(method)
	c.Failed++
	c.Error, c.ErrorAt = i.Last, now
	if errors.Is(err, ErrRefused) { // the receiver is up, so other messages need not wait
		i.Due = now.Add(pause(i.Tries))
		delete(d.failing, method)
	} else {
		d.failing[method]++
		d.paused[method] = now.Add(pause(d.failing[method]))
	}
	if i.Tries == 1 || d.failing[method] == 1 {
		d.host.Log().Warn("a notification could not be sent; trying again", "method", method, "contact", i.Contact, "event", i.Event, "id", i.ID, "error", i.Last)
	}
	d.host.Count(method, "failed")
	d.changed()
}

func (d *Dispatcher) gaveUp(r Record) {
	d.host.Log().Error("a notification was not sent", "method", r.Method, "contact", r.Contact, "event", r.Event, "id", r.ID, "why", r.Detail)
	d.host.Count(r.Method, "given_up")
}

// save stores and shares the queue in the background or, if it is too early, returns the remaining wait. The caller
// holds mu.
func (d *Dispatcher) save(now time.Time) time.Duration {
	if !d.dirty || d.saving {
		return 0
	}
	if wait := saveEvery - now.Sub(d.saved); wait > 0 && wait <= saveEvery {
		return wait
	}
	d.dirty, d.saving, d.saved = false, true, now
	var l *lead
	if d.leads() {
		l = d.lead
	}
	d.wg.Go(func() {
		defer d.host.Recover()
		if l != nil {
			d.warnUnsaved(d.ledger.Publish(l.ctx))
		} else {
			d.warnUnsaved(d.ledger.Save())
		}
		d.mu.Lock()
		defer d.mu.Unlock()
		d.saving = false
		d.Wake()
	})
	return 0
}

func (d *Dispatcher) warnUnsaved(err error) {
	if err != nil {
		d.host.Log().Warn("the notification queue cannot be saved; after a restart, the latest notifications are sent again", "error", err)
	}
}
