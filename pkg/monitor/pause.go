package monitor

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
)

// A start that fails at once would use up all restarts within a moment, and what it needs (a disk, another service, a lock file of the one
// before) has no time to come. So there is a pause between two restarts in a row. It is short where the group moves when the restarts are
// used up, because service waits for that, and longer where nobody but an operator helps after the last one.

// restartPause is the least time between the beginnings of restart used-1 and restart used of a row; the first begins at once.
func restartPause(m *cluster.ApplicationMonitor, used int) time.Duration {
	switch {
	case used <= 1:
		return 0
	case action(m) == ActionFallover:
		return time.Second
	}
	return min(time.Duration(used-1)*5*time.Second, 30*time.Second)
}

// pace is when the last restart began. Its zero value is that of an application that was not restarted.
type pace struct{ last time.Time }

// wait returns when the next restart may begin: false if the context ended before.
func (p *pace) wait(ctx context.Context, m *cluster.ApplicationMonitor, used int) bool {
	if left := time.Until(p.last.Add(restartPause(m, used))); !p.last.IsZero() && left > 0 && sleep.For(ctx, left) != nil {
		return false
	}
	p.last = time.Now()
	return ctx.Err() == nil
}
