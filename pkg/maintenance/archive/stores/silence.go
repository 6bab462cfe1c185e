package stores

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// looks is how many times progress is checked within a timeout. Checks are counted so that a pause of this process is
// not blamed on a store.
const looks = 8

// AwaitSilence returns true once the counter has not changed for the duration limit, or false if ctx is done first.
// While the counter advances, it also advances echo, unless echo is nil.
func AwaitSilence(ctx context.Context, limit time.Duration, counter, echo *atomic.Int64) bool {
	for quiet, before := 0, counter.Load(); quiet < looks; quiet++ {
		if sleep.For(ctx, limit/looks) != nil {
			return false
		}
		if now := counter.Load(); now != before {
			if quiet, before = -1, now; echo != nil {
				echo.Add(1)
			}
		}
	}
	return true
}
