package iostall

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// How long one stall is tolerated. After that the timeouts resume, because a disk that never recovers must not hide
// failures for ever.
const (
	// NodeLimit applies to the node's own disks. It is longer than the daemon tolerates a stall of its state directory.
	NodeLimit = 5 * time.Minute
	// DataLimit applies to a group's file systems. It is twice the longest time that a storage path usually takes to
	// fail over. A longer stall may affect only this node, in which case moving the group helps.
	DataLimit = 2 * time.Minute
)

const (
	slow    = 50 * time.Millisecond  // time spent waiting for a test this slow does not count
	stalled = time.Second            // a test that takes this long has met a stall
	fresh   = 200 * time.Millisecond // how long a quick test's result is shared
)

// Disks are tested together, by one test at a time.
type Disks struct {
	test    func()
	limit   time.Duration
	outlast func(context.Context) bool // may be nil; see Watched

	mu   sync.Mutex
	last *diskCheck
}

// A diskCheck is one run of the test.
type diskCheck struct {
	began, ended time.Time // ended is set before done is closed
	done         chan struct{}
}

// New returns disks whose stalls are tolerated for limit. test must return once all of them have answered, even with an
// error.
func New(limit time.Duration, test func()) *Disks { return &Disks{test: test, limit: limit} }

// Watched lifts the limit for disks whose lasting stalls somebody else shows and acts on. outlast must wait while they
// stall, and report whether they did. It is called only when work is about to count as failed.
func (d *Disks) Watched(outlast func(context.Context) bool) *Disks {
	d.outlast = outlast
	return d
}

// outlast waits for the watched disks in ctx, and reports whether they had stalled.
func outlast(ctx context.Context) bool {
	d, _ := ctx.Value(disksKey{}).(*Disks)
	return d != nil && d.outlast != nil && d.outlast(ctx)
}

var node atomic.Pointer[Disks]

// Watch sets the disks whose stalls extend all timeouts in this process. By default there are none.
func Watch(d *Disks) { node.Store(d) }

type disksKey struct{}

// With adds disks whose stalls extend the timeouts derived from the context. d may be nil.
func With(ctx context.Context, d *Disks) context.Context {
	if d == nil {
		return ctx
	}
	return context.WithValue(ctx, disksKey{}, d)
}

func disksOf(ctx context.Context) []*Disks {
	var list []*Disks
	if d := node.Load(); d != nil {
		list = append(list, d)
	}
	if d, ok := ctx.Value(disksKey{}).(*Disks); ok {
		list = append(list, d)
	}
	return list
}

// Await tests the disks, waits until they answer, and reports whether they had stalled. It stops waiting when ctx ends
// or the stall exceeds its limit.
func Await(ctx context.Context) (hadStalled bool) {
	hadStalled = awaitTests(ctx)
	return outlast(ctx) || hadStalled
}

func awaitTests(ctx context.Context) (hadStalled bool) {
	for _, d := range disksOf(ctx) {
		hadStalled = d.await(ctx) || hadStalled
	}
	return hadStalled
}

func (d *Disks) await(ctx context.Context) bool {
	t := d.currentCheck()
	over := time.NewTimer(time.Until(t.began.Add(d.limit)))
	defer over.Stop()
	select {
	case <-t.done:
		return t.ended.Sub(t.began) >= stalled
	case <-over.C:
	case <-ctx.Done():
	}
	return false
}

// currentCheck returns the running or just passed check, or else starts a new one.
func (d *Disks) currentCheck() *diskCheck {
	d.mu.Lock()
	defer d.mu.Unlock()
	if t := d.last; t != nil {
		select {
		case <-t.done:
			if time.Since(t.ended) < fresh {
				return t
			}
		default:
			return t
		}
	}
	t := &diskCheck{began: time.Now(), done: make(chan struct{})}
	d.last = t
	go func() {
		d.test()
		t.ended = time.Now()
		close(t.done)
	}()
	return t
}
