package monitor

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A start that fails immediately would use up all restarts before its prerequisites (a disk, another service, the
// previous run's lock file) are ready, so consecutive restarts are separated by a pause. The pause is short if the
// group moves once the restarts are used up, because service waits for that move. It is longer if only an operator can
// help after the last restart.

// restartPause returns the minimum time between the starts of consecutive restarts used-1 and used. The first restart
// is immediate.
func restartPause(m *cluster.ApplicationMonitor, used int) time.Duration {
	switch {
	case used <= 1:
		return 0
	case action(m) == ActionFallover:
		return time.Second
	}
	return min(time.Duration(used-1)*5*time.Second, 30*time.Second)
}

// pace records when the last restart started. The zero value means that the application has not been restarted.
type pace struct{ last time.Time }

// wait blocks until the next restart may start. It returns false if the context ends first.
func (p *pace) wait(ctx context.Context, m *cluster.ApplicationMonitor, used int) bool {
	if left := time.Until(p.last.Add(restartPause(m, used))); !p.last.IsZero() && left > 0 && sleep.For(ctx, left) != nil {
		return false
	}
	p.last = time.Now()
	return ctx.Err() == nil
}
