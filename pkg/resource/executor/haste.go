package executor

import (
	"context"
	"errors"
	"time"
)

// A planned stop gets all of its timeout before anything is killed. A stop in haste does not wait: the node's lease is
// ending, another node has the group, or the application has failed.

type patienceKey struct{}

var errHaste = errors.New("the stop is in haste")

// hastyGrace is how long the users of a disk get between SIGTERM and SIGKILL in a stop that is in haste.
const hastyGrace = time.Second

// WithPatience lets the stops under the context wait until hurry is called. If the daemon's life ends first, they give
// up without a kill, and the next daemon goes on with them.
func WithPatience(ctx, life context.Context) (_ context.Context, hurry func()) {
	patience, end := context.WithCancelCause(life)
	return context.WithValue(ctx, patienceKey{}, patience), func() { end(errHaste) }
}

// WithHaste marks a stop that is in haste from its beginning.
func WithHaste(ctx context.Context) context.Context {
	ctx, hurry := WithPatience(ctx, context.Background())
	hurry()
	return ctx
}

func patienceOf(ctx context.Context) context.Context {
	if patience, ok := ctx.Value(patienceKey{}).(context.Context); ok {
		return patience
	}
	return context.Background()
}

// InHaste reports whether the stop is in haste by now.
func InHaste(ctx context.Context) bool { return errors.Is(context.Cause(patienceOf(ctx)), errHaste) }

// WhilePatient returns a context for a wait, which also ends with haste and with the daemon.
func WhilePatient(ctx context.Context) (context.Context, context.CancelFunc) {
	patience := patienceOf(ctx)
	ctx, cancel := context.WithCancel(ctx)
	if patience.Err() != nil {
		cancel()
	}
	stop := context.AfterFunc(patience, cancel)
	return ctx, func() { stop(); cancel() }
}

// MayKill reports whether the processes that a stop has waited for since then have had their time.
func MayKill(ctx context.Context, since time.Time, timeout time.Duration) bool {
	if InHaste(ctx) {
		timeout = min(timeout/2, hastyGrace)
	}
	return time.Since(since) >= timeout
}
