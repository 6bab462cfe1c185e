package webconsole

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
)

// A Progress is how far an operation is that the cluster has accepted.
type Progress struct {
	Done   string   // what is so now; empty: not yet
	Failed string   // why it will not be
	Waits  []string // what is waited for
}

// A ticket is one form: it has what its page has shown, and lets the operation be done once.
type ticket struct {
	id      string // of the form and of the request: the cluster does a request once, however often it comes
	cluster int
	order   *order
	seen    string // what the preview has shown

	// The rest belongs to the dispatcher's lock.
	stage stage
	text  string
	waits []string
}

type stage int

const (
	isOpen     stage = iota // nothing was sent
	isSending               // and nobody has answered yet
	isAccepted              // the cluster does it
	isDone
	isRefused
	isFailed  // accepted, and then not reached
	isUnknown // nobody can say whether it was accepted
)

// A dispatcher has the newest tickets, and carries them out.
type dispatcher struct {
	ctx  context.Context // of the console: an operation goes on when its page is closed
	wake func()          // tells the pages that a ticket has changed

	mu      sync.Mutex
	tickets []*ticket
	ended   bool
	work    sync.WaitGroup
}

// run runs f beside the pages, unless the console ends.
func (d *dispatcher) run(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.ended {
		d.work.Go(f)
	}
}

// end waits for what runs.
func (d *dispatcher) end() {
	d.mu.Lock()
	d.ended = true
	d.mu.Unlock()
	d.work.Wait()
}

const keptTickets = 1000

func (d *dispatcher) issue(cluster int, o *order, seen string) *ticket {
	t := &ticket{id: client.NewID(), cluster: cluster, order: o, seen: seen}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.tickets = append(d.tickets, t)
	d.tickets = d.tickets[max(0, len(d.tickets)-keptTickets):]
	return t
}

func (d *dispatcher) find(cluster int, id string) *ticket {
	d.mu.Lock()
	defer d.mu.Unlock()
	i := slices.IndexFunc(d.tickets, func(t *ticket) bool { return t.id == id && t.cluster == cluster })
	if i < 0 {
		return nil
	}
	return d.tickets[i]
}

// state is a copy of what changes.
func (d *dispatcher) state(t *ticket) (at stage, text string, waits []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return t.stage, t.text, t.waits
}

func (d *dispatcher) set(t *ticket, at stage, text string, waits []string) {
	d.mu.Lock()
	same := t.stage == at && t.text == text && slices.Equal(t.waits, waits)
	t.stage, t.text, t.waits = at, text, waits
	d.mu.Unlock()
	if !same {
		d.wake()
	}
}

// begin carries a ticket out, unless that has begun already.
func (d *dispatcher) begin(t *ticket, carryOut func(context.Context)) {
	d.mu.Lock()
	begun := t.stage != isOpen && t.stage != isUnknown
	if !begun {
		t.stage = isSending
	}
	d.mu.Unlock()
	if !begun {
		d.run(func() { carryOut(d.ctx) })
	}
}

const (
	offerLimit = 15 * time.Second // for a leader to take an operation
	trackLimit = 10 * time.Minute // for it to take effect
	trackPause = 500 * time.Millisecond
)

// offered is offerLimit, or less in a test.
var offered = offerLimit

// carryOut sends the operation until somebody has answered, and follows it.
func (c *console) carryOut(ctx context.Context, t *ticket) {
	before, _ := c.board.read()
	q := t.order.preview()
	r := q.Request()
	r.ID = t.id
	reply, sent, err := c.offer(ctx, t, r)
	switch {
	case err != nil && sent:
		c.dispatcher.set(t, isUnknown, err.Error(), nil)
		return
	case err != nil:
		c.dispatcher.set(t, isRefused, err.Error(), nil)
		return
	case reply.Refused != "":
		c.dispatcher.set(t, isRefused, reply.Refused, nil)
		return
	}
	c.dispatcher.set(t, isAccepted, "", nil)
	if c.Track == nil || before[t.cluster].status == nil {
		return
	}
	look := c.Track(r, before[t.cluster].status, reply)
	for end := time.Now().Add(trackLimit); ctx.Err() == nil && time.Now().Before(end); _ = sleep.For(ctx, trackPause) {
		all, _ := c.board.read()
		if all[t.cluster].err != nil {
			c.dispatcher.set(t, isAccepted, "", []string{"waiting for the cluster to answer"})
			continue
		}
		switch p := look(all[t.cluster].status); {
		case p.Done != "":
			c.dispatcher.set(t, isDone, p.Done, nil)
			return
		case p.Failed != "":
			c.dispatcher.set(t, isFailed, p.Failed, nil)
			return
		default:
			c.dispatcher.set(t, isAccepted, "", p.Waits)
		}
	}
}

// offer sends a request until it is answered. Because of its id it is done once. Sent says that it may have been done although there is
// no answer.
func (c *console) offer(ctx context.Context, t *ticket, r api.Request) (reply api.Reply, sent bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, offered)
	defer cancel()
	for {
		reply, now := c.client(t.cluster).Do(ctx, r)
		if now == nil {
			return reply, false, nil
		}
		if err == nil || ctx.Err() == nil { // the end of the time says less than the answer before
			err = now
		}
		u, ok := errors.AsType[*client.UnreachableError](now)
		sent = sent || api.CodeOf(now) == api.CodeUncertain || ok && !u.NeverSent() || ctx.Err() != nil
		if !sent && api.CodeOf(now) != api.CodeUnavailable || ctx.Err() != nil {
			return reply, sent, err
		}
		_ = sleep.For(ctx, retryPause)
	}
}
