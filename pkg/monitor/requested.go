package monitor

import (
	"context"
	"time"
)

// restartedOnRequest reports whether a finding of the round that began at that time is due to a restart by an
// administrator or a package. It waits for that restart to end.
func (w *Watcher) restartedOnRequest(ctx context.Context, f finding, began time.Time, pending map[int]bool) bool {
	if w.c.AwaitRequestedStart == nil {
		return false
	}
	m, found := &w.c.Monitors[f.monitor], time.Now()
	started := make(chan time.Time)
	go func() { started <- w.c.AwaitRequestedStart(ctx) }()
	var since time.Time
	select {
	case since = <-started:
	case <-time.After(Stabilization(m)): // the status must not hide a long outage
		pending[f.monitor] = true
		w.report(f.monitor, f.kind, "", f.detail)
		since = <-started
	}
	if !since.After(began) || found.Sub(since) > Stabilization(m) {
		return false
	}
	for i := range w.policies {
		w.policies[i].endRun(found)
	}
	w.log.Info("the application was restarted on request, which does not count as a failure", "monitor", m.Name)
	return true
}
