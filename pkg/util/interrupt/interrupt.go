// Package interrupt has the one rule by which a command ends at Ctrl-C or SIGTERM. The signal cancels the command's
// context. If the process still runs a second later, because it computes or waits for input, the signal ends it. Only
// work under Protect postpones that. The state is global because signals are.
package interrupt

import (
	"context"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// grace is the time that a command has to say what has become of its work.
const grace = time.Second

var (
	// protected is held for reading by protected work.
	// Invariant: once it is held for writing, the process ends, and no protected work can begin.
	protected sync.RWMutex
	applied   atomic.Int32  // counts calls of Context that have not been stopped
	finished  atomic.Uint64 // counts protected work that has ended
	lastSteps sync.Map      // its keys are of type *func()
)

// Context applies the rule until stop is called.
func Context() (ctx context.Context, stop func()) {
	ctx, stopContext := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	running, stopRunning := context.WithCancel(context.Background())
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	applied.Add(1)
	go func() {
		select {
		case sig := <-signals:
			if awaitUnprotected(running) {
				exitBy(sig.(syscall.Signal))
			}
		case <-running.Done():
		}
	}()
	return ctx, sync.OnceFunc(func() {
		applied.Add(-1)
		stopRunning()
		signal.Stop(signals)
		stopContext()
	})
}

// Protect keeps the process alive until done is called, however many signals come. It is for work that would leave a
// service, a lock or data in a bad state. That work must end by itself after a signal, so it must not prompt.
//
// In a program that has not called Context it does nothing, so a library that uses it leaves the signals alone.
func Protect() (done func()) {
	if applied.Load() == 0 {
		return func() {}
	}
	protected.RLock()
	// Ctrl-C also ends the reader of a pipe, as in "| tee log", and the next line of output would kill the process.
	brokenPipe := make(chan os.Signal, 1)
	signal.Notify(brokenPipe, syscall.SIGPIPE)
	return sync.OnceFunc(func() {
		signal.Stop(brokenPipe)
		finished.Add(1)
		protected.RUnlock()
	})
}

// BeforeExit runs a short step, such as restoring the terminal, if the signal ends the process before forget is called.
func BeforeExit(step func()) (forget func()) {
	lastSteps.Store(&step, nil)
	return func() { lastSteps.Delete(&step) }
}

// awaitUnprotected waits for a whole grace without protected work, and locks further work out.
func awaitUnprotected(ctx context.Context) bool {
	for before := finished.Load(); sleep.For(ctx, grace) == nil; before = finished.Load() {
		if protected.TryLock() { // Lock would block a nested Protect
			if finished.Load() == before {
				return true
			}
			protected.Unlock()
		}
	}
	return false
}

// exitBy ends the process by the signal itself, because only then does a shell leave its loop or script.
func exitBy(sig syscall.Signal) {
	time.AfterFunc(grace, func() { os.Exit(128 + int(sig)) }) // a step hangs, or the signal was ignored at the start
	for step := range lastSteps.Range {
		(*step.(*func()))()
	}
	signal.Reset(sig)
	_ = syscall.Kill(os.Getpid(), sig)
}
