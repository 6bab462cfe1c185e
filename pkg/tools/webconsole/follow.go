package webconsole

import (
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
	pollWait   = 5 * time.Second // how long the daemon may wait for a change before it answers
	pollLimit  = 8 * time.Second // without an answer until then, the state is not known
	retryPause = 500 * time.Millisecond
	eventsWait = 2 * time.Second
	keptEvents = 500

	// A crashed node leaves its connections open, so over the network a node must answer often, or others are asked.
	remoteWait  = time.Second
	remoteLimit = remoteWait + 500*time.Millisecond
)

// news holds the latest information on one cluster.
type news struct {
	status *api.Status // the last one; nil before the first
	seen   time.Time   // when it came
	err    error       // why the status is not current, or nil
	events []api.Event // the newest, oldest first
	role   api.Role    // this console's role there; empty if unknown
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

// follow polls the state of a cluster until the context ends.
func (b *board) follow(ctx context.Context, i int, c *client.Client) {
	var last *api.Status
	var newest uint64 // ID of the newest event
	for ctx.Err() == nil {
		st, err := next(ctx, c, last)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			last = nil
			c.Close() // a new connection goes to whichever node answers
			b.change(i, func(n *news) { n.err = err })
			_ = sleep.For(ctx, retryPause)
			continue
		}
		if last == nil || last.Instance != st.Instance {
			b.askRole(ctx, i, c)
		}
		changed := last == nil || last.Version != st.Version || last.Instance != st.Instance
		last = &st
		b.change(i, func(n *news) { n.status, n.seen, n.err = &st, time.Now(), nil })
		if changed {
			newest = b.hear(ctx, i, c, newest)
		}
		if st.Cluster.Stale() { // a node that has lost the cluster answers at once, or other nodes are asked each time
			_ = sleep.For(ctx, 2*retryPause)
		}
	}
}

var errSilent = errors.New("the daemon has not answered for " + pollLimit.String())

// next returns the state once it has changed, or after a while. If the answering node has lost the cluster, it asks
// others.
func next(ctx context.Context, c *client.Client, last *api.Status) (api.Status, error) {
	own, cancel := context.WithTimeoutCause(ctx, pollLimit, errSilent)
	defer cancel()
	if last == nil {
		return c.Newest(own)
	}
	if !c.OverNetwork() {
		return c.Next(own, last, pollWait)
	}
	soon, stop := context.WithTimeout(own, remoteLimit)
	defer stop()
	st, err := c.Next(soon, last, remoteWait)
	if err != nil && soon.Err() != nil {
		c.Close() // the idle connections lead to the same node
		return c.Newest(own)
	}
	if err == nil && st.Cluster.Stale() {
		return c.Newest(own)
	}
	return st, err
}

// askRole fetches the role, which decides which operations the pages offer.
func (b *board) askRole(ctx context.Context, i int, c *client.Client) {
	ctx, cancel := context.WithTimeout(ctx, eventsWait)
	defer cancel()
	if h, err := c.Health(ctx); err == nil {
		b.change(i, func(n *news) { n.role = h.Role })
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
