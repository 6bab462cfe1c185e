package postgres

import (
	"context"
	"errors"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
)

// A panic fails its application, and nothing else. The call in which it happens has an error or an unknown result. The
// fault then stands until the server is started anew: a primary's monitor fails, a standby is reported as failed, and
// no copy is called current. A stop goes on as far as it can, and still ends with a look at the server's processes.

// enter begins a call. Its panics must be caught with the returned context.
func (x *Applications) enter(ctx context.Context, r executor.Resource) (context.Context, app) {
	a := x.app(r)
	return pgserver.OnPanic(ctx, func(e *pgserver.Panic) {
		a.fault.Store(e)
		a.logPanic(e)
	}), a
}

// logPanic does not repeat itself, because a panic may come back each second.
func (a app) logPanic(e *pgserver.Panic) {
	if last := a.logged.Swap(e); last == nil || last.Value != e.Value {
		a.log.Error("panic in the executor of a database", "application", a.r.Name, "panic", e.Value, "stack", e.Stack)
	}
}

// failure returns the fault that stands, or nil.
func (a app) failure() error {
	e := a.fault.Load()
	if e == nil {
		return nil // a nil pointer would not be a nil error
	}
	return e
}

// unlessPanics returns the error of a step that the caller can do without.
func unlessPanics(ctx context.Context, step func() error) (err error) {
	defer pgserver.CatchPanic(ctx, func(e error) { err = e })
	return step()
}

// together runs tasks until all have ended. A panic in one ends the others, and is returned.
func together(ctx context.Context, tasks ...func(context.Context)) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var running sync.WaitGroup
	for _, task := range tasks {
		running.Go(func() {
			defer pgserver.CatchPanic(ctx, cancel)
			task(ctx)
		})
	}
	running.Wait()
	if e, ok := errors.AsType[*pgserver.Panic](context.Cause(ctx)); ok {
		return e
	}
	return nil
}
