package webconsole

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/moment"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A Progress is the state of an operation that the cluster has accepted.
type Progress struct {
	Done   string   // the result; empty until it is reached
	Failed string   // why it will not be reached
	Waits  []string // the unmet conditions
}

// A ticket represents one form. It records what the page showed, and lets the operation run once.
type ticket struct {
	id      string // of the form and the request, which the cluster runs once however often it is sent
	cluster int
	title   string
	back    button
	order   *order // nil for a change of the definition
	seen    string // what the preview has shown

	// Only the goroutine that carries it out uses these.
	why    purpose
	warned bool // the user has seen the warnings

	// The remaining fields are guarded by the dispatcher's lock.
	stage stage
	text  string
	waits []string
}

type stage int

const (
	isOpen     stage = iota // nothing was sent
	isSending               // sent, but not answered yet
	isAccepted              // the cluster is carrying it out
	isDone
	isRefused
	isWarned  // refused only for a warning that the plan did not have
	isFailed  // accepted, but the goal was not reached
	isUnknown // unknown whether it was accepted
)

// A dispatcher has the newest tickets, and carries them out.
type dispatcher struct {
	ctx  context.Context // the console's: an operation continues after its page is closed
	wake func()          // tells the pages that a ticket has changed

	mu      sync.Mutex
	tickets []*ticket
	ended   bool
	work    sync.WaitGroup
}

// run runs f in another goroutine, unless the console is stopping.
func (d *dispatcher) run(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.ended {
		d.work.Go(f)
	}
}

// end waits for the running operations.
func (d *dispatcher) end() {
	d.mu.Lock()
	d.ended = true
	d.mu.Unlock()
	d.work.Wait()
}

const keptTickets = 1000

func (d *dispatcher) issue(t *ticket) *ticket {
	t.id = client.NewID()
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

// state returns a copy of the ticket's mutable fields.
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

// begin starts carrying out a ticket, unless it has already started.
func (d *dispatcher) begin(t *ticket, carryOut func(ctx context.Context, from stage)) {
	d.mu.Lock()
	from := t.stage
	begun := from != isOpen && from != isUnknown && from != isWarned
	if !begun {
		t.stage, t.text = isSending, ""
	}
	d.mu.Unlock()
	if !begun {
		d.run(func() { carryOut(d.ctx, from) })
	}
}

const (
	offerLimit = 15 * time.Second // for a leader to take an operation
	trackLimit = 10 * time.Minute // for it to take effect
	trackPause = 500 * time.Millisecond
)

// offered is offerLimit, or less in a test.
var offered = offerLimit

// carryOut sends the operation until it is answered, and then follows it.
func (c *console) carryOut(ctx context.Context, t *ticket) {
	before, _ := c.board.read()
	r := t.order.request()
	r.ID = t.id + phrase.If(t.warned, "-warned") // it is another request than the one that a warning has stopped
	r.At, r.Until, r.Strict = t.why.at, t.why.until, !t.warned
	reply, sent, err := c.send(ctx, t, r)
	switch {
	case err != nil && sent:
		c.dispatcher.set(t, isUnknown, err.Error(), nil)
		return
	case err != nil:
		c.dispatcher.set(t, isRefused, err.Error(), nil)
		return
	case reply.Strict:
		c.dispatcher.set(t, isWarned, strings.Join(reply.Warnings, "\n"), nil)
		return
	case reply.Refused != "":
		c.dispatcher.set(t, isRefused, reply.Refused, nil)
		return
	case r.Op == api.OpCancelOrder:
		c.dispatcher.set(t, isDone, "The order is cancelled.", nil)
		return
	case !r.At.IsZero():
		c.dispatcher.set(t, isDone, fmt.Sprintf("This is order %d. It is due on %s.", reply.Order, r.At.Format(moment.Shown)), nil)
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

// send resends a request until it is answered; its ID ensures that it runs once. sent reports that it may have run
// although no answer came.
func (c *console) send(ctx context.Context, t *ticket, r api.Request) (reply api.Reply, sent bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, offered)
	defer cancel()
	person := ""
	if c.Env != nil {
		person = c.Env.Getenv("SUDO_USER")
	}
	for {
		reply, now := c.client(t.cluster).For(t.why.Purpose, person).Do(ctx, r)
		if now == nil {
			return reply, false, nil
		}
		if err == nil || ctx.Err() == nil { // a timeout is less informative than the previous error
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
