package pgserver

import (
	"context"
	"fmt"
	"os"
	"runtime/debug"
)

// This file keeps a panic in the work for one application from ending the daemon. The context says whom to tell, and
// every goroutine and timer of that work goes through these functions.

// A Panic is a panic that was caught.
type Panic struct{ Value, Stack string }

func (e *Panic) Error() string { return "internal error: " + e.Value }

type key struct{}

// OnPanic returns a context whose panics go to tell. One panic may be told several times.
func OnPanic(ctx context.Context, tell func(*Panic)) context.Context {
	return context.WithValue(ctx, key{}, tell)
}

// CatchPanic must be deferred. It ends a panic, tells of it, and then calls failed, unless that is nil.
func CatchPanic(ctx context.Context, failed func(error)) {
	value := recover()
	if value == nil {
		return
	}
	e, again := value.(*Panic)
	if !again {
		e = &Panic{Value: fmt.Sprint(value), Stack: string(debug.Stack())}
	}
	if tell, ok := ctx.Value(key{}).(func(*Panic)); ok {
		tell(e)
	} else if failed == nil {
		fmt.Fprintf(os.Stderr, "%v\n%s", e, e.Stack)
	}
	if failed != nil {
		failed(e)
	}
}

// GuardPanic returns f for a goroutine or a timer of its own.
func GuardPanic(ctx context.Context, f func()) func() {
	return func() {
		defer CatchPanic(ctx, nil)
		f()
	}
}

// AwaitGuarded calls f in another goroutine, and gives up when ctx ends. A panic goes on in the caller, which might take an
// error or a zero value for an answer.
func AwaitGuarded[T any](ctx context.Context, f func() (T, error)) (none T, _ error) {
	var value T
	var err, caught error
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer CatchPanic(ctx, func(e error) { caught = e })
		value, err = f()
	}()
	select {
	case <-done:
		if caught != nil {
			panic(caught)
		}
		return value, err
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}
