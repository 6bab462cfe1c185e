package member

import (
	"context"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
)

// A Supervisor decides what the failure of an isolated member means.
type Supervisor interface {
	// Failed is called once, with the first failure. It returns the error that all later calls get, and must not block.
	Failed(cause error) error
}

// A guard records the failure of an isolated member.
type guard struct {
	supervisor Supervisor
	cancel     context.CancelCauseFunc // ends the member's context
	running    atomic.Int64            // goroutines of Go and Guard

	once   sync.Once
	failed context.Context // ends on a failure, but not when the daemon stops
	fail   context.CancelCauseFunc
}

// Isolate returns a member for code whose panics must not end the daemon. The first panic in a goroutine of its Go, in
// a handler that it serves or under Guard stops it: its context ends, it no longer leads, calls to it and from it fail,
// and the daemon stops waiting for its goroutines, which may be stuck on a mutex that the panic left locked.
func (m *Member) Isolate(s Supervisor) *Member {
	g := &guard{supervisor: s}
	g.failed, g.fail = context.WithCancelCause(context.Background())
	isolated := &Member{Concerns: m.Concerns, common: m.common, guard: g}
	isolated.ctx, g.cancel = context.WithCancelCause(m.ctx)
	return isolated
}

// Recover stops an isolated member if the calling goroutine panics. Defer it first in every goroutine that Go did not
// start. On any other member, and on nil, it lets the panic continue.
func (m *Member) Recover() {
	if m == nil || m.guard == nil {
		return
	}
	if p := recover(); p != nil {
		m.Log().Error("panic in a feature", "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
		m.Fail(fmt.Errorf("panic: %v", p))
	}
}

// Fail stops an isolated member as a panic does.
func (m *Member) Fail(cause error) {
	g := m.guard
	g.once.Do(func() {
		err := g.supervisor.Failed(cause)
		g.fail(err)
		g.cancel(err)
	})
}

// Stopped returns the supervisor's error once an isolated member has failed, and nil otherwise.
func (m *Member) Stopped() error {
	if m.guard == nil {
		return nil
	}
	return context.Cause(m.guard.failed)
}

// Busy reports whether goroutines of an isolated member are still running.
func (m *Member) Busy() bool { return m.guard.running.Load() > 0 }

func (m *Member) goIsolated(f func(ctx context.Context)) {
	m.work.Add(1)
	stillAwaited := context.AfterFunc(m.guard.failed, m.work.Done)
	m.guard.running.Add(1)
	go func() {
		defer func() {
			m.guard.running.Add(-1)
			if stillAwaited() {
				m.work.Done()
			}
		}()
		defer m.Recover()
		f(m.ctx)
	}()
}

// Guard calls into the code of an isolated member. If the member fails, Guard returns its error at once, even while f
// is blocked; that is why f runs on a goroutine of its own.
func Guard[A any](ctx context.Context, m *Member, f func(ctx context.Context) (A, error)) (A, error) {
	var none, result A
	if m.guard == nil {
		return f(ctx)
	}
	err := m.Stopped()
	if err != nil {
		return none, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan struct{})
	m.guard.running.Add(1)
	go func() {
		defer close(done)
		defer m.guard.running.Add(-1)
		defer m.Recover()
		result, err = f(ctx)
	}()
	select {
	case <-done:
	case <-m.guard.failed.Done():
	}
	if stopped := m.Stopped(); stopped != nil { // a result may be incomplete if a helper goroutine of f panicked
		return none, stopped
	}
	return result, err
}
