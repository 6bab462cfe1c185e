package systemd

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
)

// awaitForeignJob waits while systemd starts or stops the unit on somebody else's order, and reports whether that has
// brought it up. A stop would cancel an administrator's restart, and some servers hang if they are stopped as they start.
func (x *Units) awaitForeignJob(ctx context.Context, r executor.Resource) (up bool) {
	const poll = 250 * time.Millisecond
	for waited := false; ; waited = true {
		u, err := x.show(ctx, r)
		if err != nil {
			return false
		}
		if !u.queued || u.active != "activating" && u.active != "deactivating" {
			return waited && u.active == "active"
		}
		if sleep.For(ctx, poll) != nil {
			return false
		}
	}
}
