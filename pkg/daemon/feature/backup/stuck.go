package backup

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	// stuckPause is how long a store is avoided after an unkillable process hangs in it, because each try would leave
	// another such process.
	stuckPause = 10 * time.Minute
	// stuckWait is how long a backup waits for such a process. On a busy node, a process with the lowest priority is
	// slow to exit.
	stuckWait = time.Minute
)

// A stuckProcess is a process that did not exit when it was killed.
type stuckProcess struct {
	since time.Time
	pid   int // 0 if unknown
}

func (p stuckProcess) blocks(now time.Time) bool {
	return now.Sub(p.since) < stuckPause && (p.pid == 0 || !errors.Is(syscall.Kill(p.pid, 0), syscall.ESRCH))
}

// awaitStore refuses an order while a process hangs in its store.
func (b *Backups) awaitStore(ctx context.Context, o *order) error {
	b.mu.Lock()
	p, known := b.stuck[o.Store]
	b.mu.Unlock()
	for known && p.blocks(b.Wall()) {
		if o.Do != "take" || b.Wall().Sub(p.since) > stuckWait {
			return finalError{fmt.Errorf("the store %s does not answer since %s, and a process still waits for it", o.Store, moment(p.since))}
		}
		if err := sleep.For(ctx, time.Second); err != nil {
			return err
		}
	}
	return nil
}
