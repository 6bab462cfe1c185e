package systemd

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// The monitors of units are due at the same moments, and one systemctl answers all of them.
const (
	gatherFor = 20 * time.Millisecond
	// sharedLimit is short, because each monitor still has to ask by itself afterwards.
	sharedLimit = time.Second
)

// A sharedQuery begins after all who share it have asked.
type sharedQuery struct {
	names []string
	done  chan struct{}
	units []unit // nil if it has failed, or was not worth it
}

// showTogether returns false if the caller must ask by itself. So an error is always about the caller's own unit.
func (x *Units) showTogether(ctx context.Context, name string) (unit, bool) {
	x.mu.Lock()
	q, first := x.gathering, x.gathering == nil
	if first {
		q = &sharedQuery{done: make(chan struct{})}
		x.gathering = q
	}
	at := slices.Index(q.names, name)
	if at < 0 {
		at, q.names = len(q.names), append(q.names, name)
	}
	x.mu.Unlock()
	if first {
		x.runShared(ctx, q)
	}
	select {
	case <-q.done:
		if q.units != nil {
			return q.units[at], true
		}
	case <-ctx.Done():
	}
	return unit{}, false
}

func (x *Units) runShared(ctx context.Context, q *sharedQuery) {
	defer close(q.done)
	err := sleep.For(ctx, gatherFor)
	x.mu.Lock()
	x.gathering = nil
	x.mu.Unlock()
	if err == nil && len(q.names) > 1 {
		q.units, _ = x.showAll(ctx, surveyScope, sharedLimit, q.names)
	}
}
