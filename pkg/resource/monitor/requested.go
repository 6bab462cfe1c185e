package monitor

import (
	"context"
	"time"
)

// maxInVain keeps a job of cron that starts a broken application again and again from hiding the failure.
const maxInVain = 2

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
	if w.inVain++; w.c.Memory.sawWell(m.Name) {
		w.inVain = 0
	}
	if w.inVain > maxInVain {
		return false
	}
	for i := range w.policies {
		w.policies[i].endRun(found)
	}
	w.log.Info("the application was restarted on request, which does not count as a failure", "monitor", m.Name)
	return true
}
