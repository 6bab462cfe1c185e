package iostall

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// stalling returns disks that stall between two offsets from now, and otherwise answer after latency.
func stalling(t *testing.T, tolerated, from, to, latency time.Duration) (*Disks, *atomic.Int32) {
	began, tests := time.Now(), &atomic.Int32{}
	return New(tolerated, func() {
		tests.Add(1)
		wait := latency
		if now := time.Since(began); now >= from && now < to {
			wait = to - now
		}
		select {
		case <-time.After(wait):
		case <-t.Context().Done():
		}
	}), tests
}

func TestLimitExpiry(t *testing.T) {
	const s, ms = time.Second, time.Millisecond
	for name, c := range map[string]struct{ limit, tolerated, from, to, latency, least, most time.Duration }{
		"healthy disks":                {limit: 30 * s, latency: 5 * ms, least: 30 * s, most: 30*s + 5*ms},
		"busy disks":                   {limit: 10 * s, latency: 300 * ms, least: 10 * s, most: 12 * s},
		"a stall longer than it":       {limit: s, to: 60 * s, least: 61 * s, most: 61*s + ms},
		"a stall shorter than it":      {limit: 60 * s, from: 5 * s, to: 55 * s, least: 110 * s, most: 112 * s},
		"a stall just before its end":  {limit: 60 * s, from: 59 * s, to: 90 * s, least: 100 * s, most: 100 * s},
		"a stall of less than 1 s":     {limit: s, to: 900 * ms, least: 1300 * ms, most: 1900 * ms},
		"a disk that never comes back": {limit: s, tolerated: DataLimit, to: time.Hour, least: DataLimit, most: DataLimit + 2*s},
		"a disk that is always slow":   {limit: s, latency: 2 * s, least: NodeLimit, most: NodeLimit + s},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if c.tolerated == 0 {
					c.tolerated = NodeLimit
				}
				d, _ := stalling(t, c.tolerated, c.from, c.to, c.latency)
				began := time.Now()
				ctx, cancel := WithTimeout(With(t.Context(), d), c.limit)
				defer cancel()
				<-ctx.Done()
				if took := time.Since(began); took < c.least || took > c.most {
					t.Errorf("it ended after %v, want %v to %v", took, c.least, c.most)
				}
			})
		})
	}
}

func TestErrorsMatchOrdinaryTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, _ := stalling(t, NodeLimit, 0, time.Minute, 0)
		parent, stop := context.WithCancel(With(t.Context(), d))
		tooLong := errors.New("too long")
		ctx, cancel := WithTimeoutCause(parent, time.Second, tooLong)
		defer cancel()
		child, cancelChild := context.WithCancel(ctx)
		defer cancelChild()
		<-child.Done()
		for _, c := range []context.Context{ctx, child} {
			if !errors.Is(c.Err(), context.DeadlineExceeded) || !errors.Is(context.Cause(c), tooLong) {
				t.Errorf("%v, because %v", c.Err(), context.Cause(c))
			}
		}
		ctx, cancel = WithTimeout(parent, time.Hour)
		defer cancel()
		stop()
		if <-ctx.Done(); !errors.Is(ctx.Err(), context.Canceled) {
			t.Errorf("after its parent: %v", ctx.Err())
		}
	})
}

func TestOnlySlowWorkTriggersSharedDiskProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, tests := stalling(t, NodeLimit, 0, time.Minute, 0)
		ctx := With(t.Context(), d)
		_, cancel := WithTimeout(ctx, time.Second)
		time.Sleep(400 * time.Millisecond)
		cancel()
		if time.Sleep(time.Second); tests.Load() != 0 {
			t.Errorf("%d tests for quick work", tests.Load())
		}
		for range 100 {
			_, cancel := WithTimeout(ctx, time.Second)
			defer cancel()
		}
		if time.Sleep(30 * time.Second); tests.Load() != 1 {
			t.Errorf("%d tests in one stall", tests.Load())
		}
	})
}

func TestTouchLeavesNoFile(t *testing.T) {
	dir := t.TempDir()
	Touch([]string{"/no/such/directory", dir})
	if left, err := os.ReadDir(dir); err != nil || len(left) != 0 {
		t.Errorf("%v, %v", left, err)
	}
}

func TestTimeThatTheDaemonTakesDoesNotCount(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct{ percent, until, expiry time.Duration }{
		"a busy daemon":           {20, time.Hour, 10 * s},
		"a starved half a minute": {50, 32 * s, 40 * s},
		"always starved":          {50, time.Hour, NodeLimit + 10*s},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				ownTime.Store(new(func() time.Duration { return min(time.Since(began), c.until) * c.percent / 100 }))
				defer ownTime.Store(nil)
				d, _ := stalling(t, NodeLimit, 0, 0, 0)
				ctx, cancel := WithTimeout(With(t.Context(), d), 10*s)
				defer cancel()
				<-ctx.Done()
				if took := time.Since(began); took < c.expiry || took > c.expiry+testEvery {
					t.Errorf("it expired after %v, want %v", took, c.expiry)
				}
			})
		})
	}
}
