package grants

import (
	"context"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// Requests are batched: the leader tells each node to ask again at the next tick of a common clock, and waits briefly
// for the others before the round that serves them. One round then replaces one per node, and idle processes are woken
// once instead of many times.

// gatherTime is the longest that the leader waits for the other nodes' requests.
const gatherTime = 4 * time.Millisecond

// A gatherer holds the requests that are waiting for the next round. It is safe for concurrent use.
type gatherer struct {
	mu   sync.Mutex
	open *gathering // nil if no request is waiting
}

// A gathering is a list of requests that one round will serve.
type gathering struct {
	asked  int           // requests so far
	closed bool          // full has been closed
	full   chan struct{} // closed when all expected requests have arrived
	served chan struct{} // closed after the round
	err    error         // the round's result; read it after served is closed
}

// confirm runs one round for this request and the others in its gathering; all is the number of requests expected. The
// first request waits for the others and closes the gathering before the round starts; later ones are served by the
// next round. So a round always starts after every request that it serves has arrived (attack A11). The first request's
// context does not cancel the round, because the others are waiting for it too: round must end by itself.
func (g *gatherer) confirm(ctx context.Context, all int, round func() error) error {
	g.mu.Lock()
	now := g.open
	first := now == nil
	if first {
		now = &gathering{full: make(chan struct{}), served: make(chan struct{})}
		g.open = now
	}
	if now.asked++; now.asked >= all && !now.closed {
		now.closed = true // only once: all may grow while the gathering is open
		close(now.full)
	}
	g.mu.Unlock()
	if first {
		g.serve(now, round)
	}
	select {
	case <-now.served:
		return now.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (g *gatherer) serve(now *gathering, round func() error) {
	t := time.NewTimer(gatherTime)
	defer t.Stop()
	select {
	case <-now.full:
	case <-t.C:
	}
	g.mu.Lock()
	g.open = nil
	g.mu.Unlock()
	now.err = round()
	close(now.served)
}

// askers returns the number of nodes that request leases.
func askers(view *state.State) int {
	count := 0
	for _, n := range view.Nodes {
		if n.Incarnation != 0 && n.Dead == nil && n.Lost == nil {
			count++
		}
	}
	return count
}
