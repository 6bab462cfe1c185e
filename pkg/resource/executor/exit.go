package executor

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// An exit detects that a child has exited, without reaping it. Only one goroutine uses it at a time.
type exit interface {
	// within waits until the child exits, the timeout expires (never, if it is 0) or the context is done, and reports
	// whether the child has exited.
	within(ctx context.Context, limit time.Duration) bool
	close()
}

// exitChannel is closed by a goroutine that waits for the child in a thread of its own.
type exitChannel chan struct{}

func awaitInThread(pid int) exitChannel {
	c := make(exitChannel)
	go func() {
		host.Here().AwaitExit(pid)
		close(c)
	}()
	return c
}

func (c exitChannel) within(ctx context.Context, limit time.Duration) bool {
	var over <-chan time.Time
	if limit > 0 {
		t := time.NewTimer(limit)
		defer t.Stop()
		over = t.C
	}
	select {
	case <-c:
		return true
	case <-over:
	case <-ctx.Done():
	}
	select { // an exit that coincides with the timeout counts as an exit
	case <-c:
		return true
	default:
		return false
	}
}

func (exitChannel) close() {}
