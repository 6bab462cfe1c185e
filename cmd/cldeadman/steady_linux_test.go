package main

import (
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"
)

// These tests simulate the leader, the agent and the watchdog in this process, in real time, so their results for a
// healthy node depend on this process being scheduled. If the machine stalls it for longer than the rest of the lease,
// the lease is lost and the deadman correctly resets the node. A failure during which a witness saw the machine stall
// is therefore inconclusive, and the test is retried.

// stall is how long the machine may stall this process before a failure is inconclusive. It is well below the remainder
// of a lease (W - renew).
const stall = 400 * time.Millisecond

// maxAttempts bounds how often a test is retried.
const maxAttempts = 6

// steady runs a test, and retries it if it failed while the machine stalled.
func steady(t *testing.T, test func(testing.TB)) {
	t.Helper()
	for k := 1; ; k++ {
		a := &attempt{TB: t}
		worst := witnessed(func() { a.run(test) })
		switch {
		case !a.failed:
			return
		case worst < stall || k == maxAttempts:
			for _, m := range a.said {
				t.Error(m)
			}
			t.Fatalf("attempt %d failed; the longest time that this process stood still was %v", k, worst)
		}
		t.Logf("attempt %d is no verdict: this process stood still for %v; it said: %q", k, worst, a.said)
	}
}

// witnessed runs f, and reports the longest time for which the machine did not run this process when it should have.
func witnessed(f func()) time.Duration {
	const step = 10 * time.Millisecond
	var worst time.Duration
	done := make(chan struct{})
	var witness sync.WaitGroup
	witness.Go(func() {
		tick := time.NewTicker(step)
		defer tick.Stop()
		last := time.Now()
		for {
			select {
			case <-done:
				worst = max(worst, time.Since(last)-step)
				return
			case <-tick.C:
			}
			now := time.Now()
			worst = max(worst, now.Sub(last)-step)
			last = now
		}
	})
	f()
	close(done)
	witness.Wait()
	return worst
}

// An attempt is a test whose failure is not final yet.
type attempt struct {
	testing.TB
	mu       sync.Mutex
	failed   bool
	said     []string
	cleanups []func()
}

func (a *attempt) run(test func(testing.TB)) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		test(a)
	}()
	<-done
	for _, v := range slices.Backward(a.cleanups) {
		v()
	}
}

func (a *attempt) fail(text string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.failed = true
	a.said = append(a.said, text)
}

func (a *attempt) Cleanup(f func())                  { a.cleanups = append(a.cleanups, f) }
func (a *attempt) Error(args ...any)                 { a.fail(fmt.Sprint(args...)) }
func (a *attempt) Errorf(format string, args ...any) { a.fail(fmt.Sprintf(format, args...)) }
func (a *attempt) Fail()                             { a.fail("failed") }

func (a *attempt) FailNow() {
	a.fail("failed")
	runtime.Goexit()
}

func (a *attempt) Fatal(args ...any) {
	a.Error(args...)
	runtime.Goexit()
}

func (a *attempt) Fatalf(format string, args ...any) {
	a.Errorf(format, args...)
	runtime.Goexit()
}

func (a *attempt) Failed() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.failed
}

// A failure without a stall remains a failure, and a stall is detected.
func TestSteady(t *testing.T) {
	a := &attempt{TB: t}
	order := ""
	a.run(func(t testing.TB) {
		t.Cleanup(func() { order += "1" })
		t.Cleanup(func() { order += "2" })
		t.Fatalf("x %d", 1)
		order += "never"
	})
	if !a.Failed() || len(a.said) != 1 || a.said[0] != "x 1" || order != "21" {
		t.Errorf("failed %v, said %q, cleaned up %q", a.failed, a.said, order)
	}
	if worst := witnessed(func() { <-time.After(50 * time.Millisecond) }); worst < 0 || worst > time.Minute {
		t.Errorf("the witness says %v", worst)
	}
}
