// Package sleep waits in a way that a context can cancel, for retries and for polling.
package sleep

import (
	"context"
	"time"
)

// For waits for the duration, or until ctx ends. It returns the cause if ctx has ended, even if the time is up too.
func For(ctx context.Context, d time.Duration) error {
	if d > 0 {
		t := time.NewTimer(d)
		defer t.Stop()
		select {
		case <-t.C:
		case <-ctx.Done():
		}
	}
	return context.Cause(ctx)
}
