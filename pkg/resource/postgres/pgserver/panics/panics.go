// Package panics keeps a panic in the work for one application from ending the daemon. The context says whom to tell, and
// every goroutine and timer of that work goes through this package.
package panics

import (
	"context"
	"fmt"
	"os"
	"runtime/debug"
)

// An Error is a panic that was caught.
type Error struct{ Value, Stack string }

func (e *Error) Error() string { return "internal error: " + e.Value }

type key struct{}

// With returns a context whose panics go to tell. One panic may be told several times.
func With(ctx context.Context, tell func(*Error)) context.Context {
	return context.WithValue(ctx, key{}, tell)
}

// Catch must be deferred. It ends a panic, tells of it, and then calls failed, unless that is nil.
func Catch(ctx context.Context, failed func(error)) {
	value := recover()
	if value == nil {
		return
	}
	e, again := value.(*Error)
	if !again {
		e = &Error{Value: fmt.Sprint(value), Stack: string(debug.Stack())}
	}
	if tell, ok := ctx.Value(key{}).(func(*Error)); ok {
		tell(e)
	} else if failed == nil {
		fmt.Fprintf(os.Stderr, "%v\n%s", e, e.Stack)
	}
	if failed != nil {
		failed(e)
	}
}

// Guard returns f for a goroutine or a timer of its own.
func Guard(ctx context.Context, f func()) func() {
	return func() {
		defer Catch(ctx, nil)
		f()
	}
}

// Await calls f in another goroutine, and gives up when ctx ends. A panic goes on in the caller, which might take an
// error or a zero value for an answer.
func Await[T any](ctx context.Context, f func() (T, error)) (none T, _ error) {
	var value T
	var err, caught error
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer Catch(ctx, func(e error) { caught = e })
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
