package syncs

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func brief(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	t.Cleanup(cancel)
	return ctx
}

func TestCallThatHangsIsNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Flights
		var calls atomic.Int32
		gate := make(chan struct{})
		f := func() error { calls.Add(1); <-gate; return io.EOF }
		for range 3 {
			if err := g.Do(brief(t), "a", f); !errors.Is(err, ErrPending) {
				t.Fatal(err)
			}
		}
		time.AfterFunc(time.Millisecond, func() { close(gate) })
		if err := g.Do(brief(t), "a", f); !errors.Is(err, io.EOF) || calls.Load() != 1 {
			t.Errorf("%v after %d calls", err, calls.Load())
		}
	})
}

func TestHoldDelaysCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Flights
		f := func() error { return io.EOF }
		release := g.Hold(brief(t), "a")
		if err := g.Do(brief(t), "a", f); !errors.Is(err, ErrPending) {
			t.Fatalf("during the hold: %v", err)
		}
		time.AfterFunc(time.Millisecond, release)
		if err := g.Do(brief(t), "a", f); !errors.Is(err, io.EOF) {
			t.Errorf("after the hold: %v", err)
		}
	})
}
