package monitor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
)

// A monitor method may report success for ever, because it is a placeholder or has been silenced. When the
// application's last own process exits, the method is run immediately. If it reports a failure, that is handled as
// usual. If it still reports success, a failure is reported but nothing is restarted, because administrators silence a
// method in order to work on the application.

// deserted is the finding that the application has no process left although its monitor reports success. The watch
// continues.
const deserted Kind = "deserted"

// forgivenGap is how long an application may have no process at all while it replaces itself.
const forgivenGap = 200 * time.Millisecond

// lastDeath returns a channel that is closed when the last of the application's own processes exits. If it has none
// after stabilization, something else runs it and nothing is reported.
func lastDeath(ctx context.Context, c Config, patience time.Time) <-chan struct{} {
	gone := make(chan struct{})
	if c.Own == nil {
		return gone
	}
	go func() {
		if sleep.For(ctx, time.Until(patience)) != nil {
			return
		}
		had := c.Memory.sawProcess()
		for ctx.Err() == nil {
			oldest, ok := oldestOf(c.Own(ctx))
			if !ok && had && sleep.For(ctx, forgivenGap) == nil {
				oldest, ok = oldestOf(c.Own(ctx))
			}
			if !ok {
				if had && ctx.Err() == nil {
					close(gone)
				}
				return
			}
			had = true
			c.Memory.noteProcess()
			// The oldest process usually lives longest, so waiting for it avoids reading the table for each short-lived
			// one.
			if _, err := awaitDeath(ctx, []process{oldest}); err != nil && sleep.For(ctx, time.Second) != nil {
				return
			}
		}
	}()
	return gone
}

func oldestOf(pids []int) (process, bool) {
	var all []process
	for _, pid := range pids {
		if p, ok := processOf(pid); ok {
			all = append(all, p)
		}
	}
	if len(all) == 0 {
		return process{}, false
	}
	return slices.MinFunc(all, func(a, b process) int { return cmp.Or(cmp.Compare(a.started, b.started), cmp.Compare(a.pid, b.pid)) }), true
}

// healthWatch holds watchHealth's state about the application's processes.
type healthWatch struct {
	c       Config
	gone    <-chan struct{}
	crashed <-chan struct{} // see watchCrashes
	alarm   bool            // the absence of processes was reported
}

// well reports the findings that follow from a successful method.
func (h *healthWatch) well(ctx context.Context, m *cluster.ApplicationMonitor, detail string, tell func(Kind, string)) {
	select {
	case <-h.gone:
	default:
		return
	}
	if _, back := oldestOf(h.c.Own(ctx)); back { // somebody has started it again
		if h.alarm {
			tell(seenWell, detail)
		}
		h.alarm, h.gone = false, lastDeath(ctx, h.c, time.Time{})
		return
	}
	if !h.alarm {
		h.alarm = true
		tell(deserted, fmt.Sprintf("the last process of application %s has ended, but it is not restarted because monitor %s reports no failure: %s",
			h.c.App.Name, m.Name, detail))
	}
}

// sleepUntil waits for the next check, and returns early if the last process exits or the main one crashes.
func (h *healthWatch) sleepUntil(ctx context.Context, next time.Time) bool {
	gone := h.gone
	select {
	case <-gone:
		gone = nil // known already
	default:
	}
	t := time.NewTimer(time.Until(next))
	defer t.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-gone:
	case <-h.crashed:
	case <-t.C:
	}
	return true
}
