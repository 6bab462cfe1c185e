package webconsole

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	pollWait    = time.Second     // how long the daemon may wait for a change before it answers
	silentAfter = 2 * time.Second // without an answer until then, the state is not known
	pollLimit   = 8 * time.Second // then the question is asked anew
	retryPause  = 500 * time.Millisecond
	eventsWait  = 2 * time.Second
	keptEvents  = 500

	// A crashed node leaves its connections open, so over the network others are asked after this time.
	remoteLimit = pollWait + 500*time.Millisecond
)

// news holds the latest information on one cluster.
type news struct {
	status *api.Status // the last one; nil before the first
	seen   time.Time   // when it came
	err    error       // why the status is not current, or nil
	events []api.Event // the newest, oldest first
	me     api.Health  // has this console's rights there; empty if unknown
}

// A board holds the news of all clusters, and wakes goroutines that wait for updates.
type board struct {
	mu      sync.Mutex
	news    []news
	changed chan struct{}
}

func newBoard(clusters int) *board {
	return &board{news: make([]news, clusters), changed: make(chan struct{})}
}

// read returns the news, and a channel that is closed when it changes.
func (b *board) read() ([]news, <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.news), b.changed
}

func (b *board) change(i int, edit func(*news)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	edit(&b.news[i])
	close(b.changed)
	b.changed = make(chan struct{})
}

var errSilent = errors.New("the daemon has not answered for " + silentAfter.String())

// follow polls the state of a cluster until the context ends.
func (c *console) follow(ctx context.Context, i int) {
	b, cl := c.board, c.client(i)
	late := time.AfterFunc(c.patience, func() { b.change(i, func(n *news) { n.err = cmp.Or(n.err, errSilent) }) })
	defer late.Stop()
	var last *api.Status
	var newest uint64 // ID of the newest event
	publish := func(st *api.Status) {
		if last == nil || last.Instance != st.Instance {
			b.askRole(ctx, i, cl)
		}
		changed := last == nil || last.Version != st.Version || last.Instance != st.Instance
		if last = st; st.Cluster.Stale() { // that says already that nothing is known, and why
			late.Stop()
		} else {
			late.Reset(c.patience)
		}
		b.change(i, func(n *news) { n.status, n.seen, n.err = st, time.Now(), nil })
		if changed {
			newest = b.hear(ctx, i, cl, newest)
		}
	}
	for ctx.Err() == nil {
		st, err := next(ctx, cl, last)
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			last = nil
			cl.Close() // a new connection goes to whichever node answers
			b.change(i, func(n *news) { n.err = err })
		case !st.Cluster.Stale():
			publish(&st)
			continue
		case last == nil || last.Cluster.Stale() || last.Instance == st.Instance: // otherwise another node has just known more
			publish(&st)
		}
		if err == nil && cl.OverNetwork() {
			others, cancel := context.WithTimeout(ctx, pollLimit)
			if st, err := cl.Newest(others); err == nil {
				publish(&st)
			}
			cancel()
		}
		_ = sleep.For(ctx, retryPause)
	}
}

// next returns the state once it has changed, or after a while.
func next(ctx context.Context, c *client.Client, last *api.Status) (api.Status, error) {
	own, cancel := context.WithTimeoutCause(ctx, pollLimit, errSilent)
	defer cancel()
	if last == nil {
		return c.Status(own)
	}
	if !c.OverNetwork() {
		return c.Next(own, last, pollWait)
	}
	soon, stop := context.WithTimeout(own, remoteLimit)
	defer stop()
	st, err := c.Next(soon, last, pollWait)
	if err != nil && soon.Err() != nil {
		c.Close() // the idle connections lead to the same node
		return c.Status(own)
	}
	return st, err
}

// askRole fetches the rights, and the end of a login.
func (b *board) askRole(ctx context.Context, i int, c *client.Client) {
	ctx, cancel := context.WithTimeout(ctx, eventsWait)
	defer cancel()
	if h, err := c.Health(ctx); err == nil {
		b.change(i, func(n *news) { n.me = h })
	}
}

// hear adds the events after the newest known one, and returns the newest.
func (b *board) hear(ctx context.Context, i int, c *client.Client, newest uint64) uint64 {
	ctx, cancel := context.WithTimeout(ctx, eventsWait)
	defer cancel()
	list, err := c.Events(ctx, newest, keptEvents)
	if err == nil && (list.Lost || len(list.Events) == keptEvents && newest > 0) { // too many to follow: restart with the newest
		newest = 0
		list, err = c.Events(ctx, 0, keptEvents)
	}
	if err != nil || len(list.Events) == 0 { // the page is still useful without them, and the next change retries
		return newest
	}
	b.change(i, func(n *news) {
		if newest == 0 {
			n.events = nil
		}
		n.events = append(slices.Clip(n.events), list.Events...)
		n.events = n.events[max(0, len(n.events)-keptEvents):]
	})
	return list.Events[len(list.Events)-1].ID
}
