// Package iostall provides timeouts that pause while disks stall.
//
// A storage path needs up to a minute to fail over. A monitor or script that waits for it has not failed, and neither a
// restart nor a stop could work meanwhile. So slow work triggers a test of the disks, and the time during which they do
// not answer is not counted. As long as all work is quick, no disk is touched. Nor does time count in which the
// daemon crowds the work out (processor.go).
//
// No lease or proof depends on these timeouts.
package iostall

import (
	"context"
	"sync"
	"time"
)

const (
	// testEvery is the longest interval between two tests during long-running work. A shorter stall may go unnoticed.
	testEvery = 2 * time.Second
	// recovery is the minimum time that work gets after a stall, unless its whole timeout is shorter.
	recovery = 10 * time.Second
)

// WithTimeout is like context.WithTimeout, but time does not count while this node's disks (Watch) or the disks in ctx
// (With) are stalled. Stalls extend the timeout by at most NodeLimit, unless the disks are Watched.
func WithTimeout(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	return WithTimeoutCause(ctx, limit, nil)
}

// WithTimeoutCause is like WithTimeout, but also sets the context's cause when the timeout expires.
func WithTimeoutCause(parent context.Context, limit time.Duration, cause error) (context.Context, context.CancelFunc) {
	if limit <= 0 || len(disksOf(parent)) == 0 {
		return context.WithTimeoutCause(parent, limit, cause)
	}
	if cause == nil {
		cause = context.DeadlineExceeded
	}
	inner, cancel := context.WithCancelCause(parent)
	c := &limited{Context: inner, done: make(chan struct{})}
	context.AfterFunc(inner, func() { _ = c.Err() })
	step := min(limit/2+1, testEvery)
	// Most work finishes before the first step, and then needs no goroutine.
	first := time.AfterFunc(step, func() {
		for left := limit; count(inner, left, step); left = min(limit, recovery) + step {
			if !outlast(inner) {
				c.end(context.DeadlineExceeded, func() { cancel(cause) })
				return
			}
		}
	})
	return c, func() {
		first.Stop()
		cancel(nil)
		_ = c.Err()
	}
}

// count waits for the rest of the limit, of which one step has already passed. It returns false if ctx ends first.
func count(ctx context.Context, limit, step time.Duration) bool {
	latest := time.Now().Add(limit - step + NodeLimit)
	ctx, cancel := context.WithDeadline(ctx, latest)
	defer cancel()
	for left, passed := limit, step; ; {
		began := time.Now()
		stalled := awaitTests(ctx)
		switch waited := time.Since(began); {
		case stalled: // it may have begun anywhere in the last step
			left = max(left, min(limit, recovery))
		case waited < slow:
			left -= passed + waited
		default:
			left -= passed
		}
		if passed = min(left, step); left <= 0 {
			return true
		}
		crowded := crowding()
		select {
		case <-ctx.Done():
			return !time.Now().Before(latest)
		case <-time.After(passed):
		}
		if crowded() {
			passed = 0
		}
	}
}

// limited is a context that expires with context.DeadlineExceeded although its deadline is not known in advance. It has
// its own channel, because derived contexts would otherwise take their error from the inner context.
type limited struct {
	context.Context // inner, which has the cause
	done            chan struct{}
	once            sync.Once
	err             error // set before done is closed
}

func (c *limited) end(err error, cancel func()) {
	c.once.Do(func() {
		cancel()
		c.err = err
		close(c.done)
	})
}

func (c *limited) Done() <-chan struct{} { return c.done }

func (c *limited) Err() error {
	err := c.Context.Err()
	if err == nil {
		return nil
	}
	c.end(err, func() {})
	return c.err
}
