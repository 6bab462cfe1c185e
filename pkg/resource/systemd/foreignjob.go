package systemd

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// AwaitRequestedStart implements executor.RestartWatcher.
func (x *Units) AwaitRequestedStart(ctx context.Context, r executor.Resource) time.Time {
	u, _ := x.awaitForeignJob(ctx, r)
	// A socket or a timer also starts a unit that has crashed, and systemd does not tell that from a request.
	if u.active != "active" || u.revived || len(u.triggeredBy) > 0 {
		return time.Time{}
	}
	return timeOf(u.activeAt)
}

// awaitForeignJob waits while systemd starts or stops the unit on somebody else's order, and returns its last state.
// A stop would cancel an administrator's restart, and some servers hang if they are stopped as they start.
func (x *Units) awaitForeignJob(ctx context.Context, r executor.Resource) (u unit, waited bool) {
	const poll = 250 * time.Millisecond
	for began := time.Now(); ; waited = true {
		u, err := x.show(ctx, r)
		working := u.active == "deactivating" || u.active == "activating" && !u.revived
		// A start may wait for other units that are restarted with it. systemd sets no limit for that.
		inLine := u.active == "inactive" && !u.revived && time.Since(began) < DefaultTimeout
		if err != nil || !u.queued || !working && !inLine || sleep.For(ctx, poll) != nil {
			return u, waited
		}
	}
}
