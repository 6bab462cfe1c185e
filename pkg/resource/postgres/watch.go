package postgres

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
)

// A watch shares the holder's tracker between Lead, Peer and Stop.
type watch struct {
	observing sync.Mutex // keeps the answers, and the evidence that follows from them, in order

	mu          sync.Mutex
	tracker     standbyTracker
	answered    time.Time // when the primary last answered, or the watch began
	waitingFrom time.Time // since when the same commit has waited
	interrupted int
	cancel      context.CancelFunc // ends the leader's step
}

// restart begins a new tracker.
func (w *watch) restart(synchronous bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.tracker, w.answered = standbyTracker{synchronous: synchronous}, time.Now()
}

// with calls f under the lock.
func (w *watch) with(f func(*standbyTracker)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f(&w.tracker)
}

// silence returns for how long the primary has not answered.
func (w *watch) silence() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Since(w.answered)
}

// interrupt ends the leader's step, which may be waiting for the log, and allows none until resume is called.
func (w *watch) interrupt() (resume func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.interrupted++; w.cancel != nil {
		w.cancel()
	}
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.interrupted--
	}
}

// interruptible returns a context that interrupt ends.
func (w *watch) interruptible(ctx context.Context) (context.Context, context.CancelFunc) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if ctx, w.cancel = context.WithCancel(ctx); w.interrupted > 0 {
		w.cancel()
	}
	return ctx, w.cancel
}

var errNotServing = errors.New("the primary does not accept connections")

// serves reports whether the server is a primary that is neither starting nor stopping.
func (a app) serves(ctx context.Context) bool {
	s, err := a.sight(ctx)
	return err == nil && s.Role == pgserver.Primary && s.Ready
}

// observe asks the primary, enters its answer, and stores the evidence for the time after a crash.
func (a app) observe(ctx context.Context, s pgserver.Server) error {
	_, err := unlessHung(ctx, func() (none struct{}, _ error) {
		w := &a.watch
		w.observing.Lock()
		defer w.observing.Unlock()
		if !a.serves(ctx) {
			return none, errNotServing
		}
		seen, err := s.Replication(ctx)
		if err != nil {
			return none, err
		}
		v := a.view()
		fileNames, _ := a.dir.FileNames()
		var tail pgserver.Tail
		w.with(func(l *standbyTracker) {
			if w.answered = time.Now(); seen.Waiting == 0 || seen.Waiting != l.seen.Waiting {
				w.waitingFrom = w.answered
			}
			l.take(v, seen, fileNames, exists)
			tail = l.tail()
		})
		a.primaryRisks.set(ofEvidence, evidenceRisk(s.SetTail(context.WithoutCancel(ctx), tail))...)
		return none, nil
	})
	return err
}
