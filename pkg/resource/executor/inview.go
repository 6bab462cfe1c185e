package executor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/platform/sandbox"
)

// runInView runs a command that only looks. It needs no cgroup and no record, because its view ends with the daemon, and
// all its processes with the view.
func (r *Runner) runInView(ctx context.Context, c Command) (_ Outcome, hasView bool) {
	if c.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = iostall.WithTimeoutCause(ctx, c.Timeout, ErrTimeout)
		defer cancel()
	}
	a := &action{c: c, out: newHeadTail(cmp.Or(c.OutputLimit, r.o.OutputLimit))}
	a.Marker = r.markerPrefix(c.Scope, c.place()) + c.Op
	result, err := sandbox.RunInView(ctx, sandbox.Program{Command: append([]string{c.Path}, c.Args...), Environment: r.environment(a), Input: c.Stdin,
		UID: uint32(os.Geteuid()), Privileged: true}) //nolint:gosec // it is never negative
	_, _ = io.WriteString(a.out, result.Output+result.Errors) // it takes all
	out := Outcome{Executed: true, Exit: -1, Output: r.output(a), Hindered: result.Hindered}
	switch {
	case errors.Is(err, sandbox.ErrNone):
		return Outcome{}, false
	case err != nil && ctx.Err() != nil:
		out.Err = fmt.Errorf("%s %w and was killed", c.subject(), describeEnd(context.Cause(ctx)))
	case err != nil:
		out.Err = fmt.Errorf("run %s: %w", c.Path, err)
	default:
		if out.Exit = result.Status; out.Exit != 0 {
			out.Err = fmt.Errorf("%s ended with exit status %d%s", c.subject(), out.Exit, quoteLast(out))
		}
	}
	return out, true
}
