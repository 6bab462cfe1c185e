package resources

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Disks knows whether the groups' disks answer.
type Disks interface {
	// Failed names a disk of the group that has not answered for longer than the cluster tolerates, or returns "".
	Failed(group string) string
	// Outlast waits while a disk of the group is silent, and reports whether one was.
	Outlast(ctx context.Context, group string) bool
}

// hopelessRelease is how long a release goes on once a disk of the group has failed. A database's own limit for its stop
// may be a quarter of an hour, all of which it would spend waiting for that disk.
const hopelessRelease = 30 * time.Second

// untilHopeless returns a context that ends when a release has waited long enough for a failed disk. Until then the
// release's own time limits pause while a disk is silent. Giving up frees nothing: the release has then failed, and the
// node keeps the group.
func (wk *Worker) untilHopeless(parent context.Context, group string) (context.Context, context.CancelFunc) {
	if wk.needs.Disks == nil {
		return parent, func() {}
	}
	ctx, cancel := context.WithCancelCause(parent)
	disks := iostall.New(iostall.DataLimit, func() { wk.AwaitDisks(ctx, group) })
	check := time.AfterFunc(hopelessRelease, func() {
		for ok := true; ok; ok = sleep.For(ctx, time.Second) == nil {
			if disk := wk.needs.Disks.Failed(group); disk != "" {
				cancel(fmt.Errorf("disk %s does not answer", disk))
			}
		}
	})
	return iostall.With(ctx, disks), func() {
		check.Stop()
		cancel(nil)
	}
}

// triesAfterStalls is how often one release is tried again.
const triesAfterStalls = 3

// stallHasPassed waits while a disk of the group is silent but has not failed yet, and reports whether it has answered
// again. Whatever has failed meanwhile, such as the end of an earlier daemon's stop script, is then worth another try.
func (wk *Worker) stallHasPassed(ctx context.Context, group string) bool {
	if wk.needs.Disks == nil || wk.needs.Disks.Failed(group) != "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, iostall.DataLimit+hopelessRelease)
	defer cancel()
	return wk.AwaitDisks(ctx, group) && ctx.Err() == nil
}

// AwaitDisks waits while a disk of the group is silent, and reports whether one was.
func (wk *Worker) AwaitDisks(ctx context.Context, group string) bool {
	return wk.needs.Disks != nil && wk.needs.Disks.Outlast(ctx, group)
}
