package script

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

const (
	// endGrace is how long processes get to exit on their own after their stop script failed to return.
	endGrace = 3 * time.Second
	// lastLook is the timeout for asking the monitors after a stop script has failed.
	lastLook = 10 * time.Second
)

// Stop runs the stop script, unless nothing of the application was started here, and then kills the processes that
// outlast its timeout. It is then stopped; no monitor is asked.
//
// If the script reports failure, the facts decide. While the application has live processes, the stop fails and nothing
// is killed, because a script may refuse for a reason. If none is left, there was nothing to stop or the stop worked,
// and the script's error is reported. An application with no known process at any time is stopped if a monitor says so;
// without a monitor, the script's result stands.
func (x *Applications) Stop(ctx context.Context, r executor.Resource) executor.Result {
	rec, before, err := x.facts(r)
	if err != nil {
		return unknown(fmt.Errorf("application %s was not stopped: %w", r.Name, err))
	}
	before = x.alive(r, rec, before)
	if rec.State == "" && !before {
		if res := x.probeAndAdopt(ctx, r, rec, before); res.Status == executor.Stopped {
			res.Detail = "there is nothing to stop: " + res.Detail
			return res
		}
	}
	if r.App.Detached {
		return x.stopDetached(ctx, r)
	}
	a, s := r.App, executor.ScopeOf(r)
	shutdown := x.run.BeginShutdown(ctx, s)
	out := x.run.Run(ctx, executor.Command{Scope: s, Op: "stop", Path: a.StopScript, Args: a.StopArgs, Env: Environment(x.run.Node(), r),
		Timeout: timeoutOr(a.StopTimeout), Redact: a.Secrets()})
	hung := errors.Is(out.Err, executor.ErrTimeout) && !errors.Is(out.Err, executor.ErrStuck) && ctx.Err() == nil
	if out.Err != nil && !hung {
		if why := x.remains(ctx, r, rec, before, out); why != nil {
			return x.stopFailed(ctx, r, why)
		}
	}
	signal := syscall.Signal(0)
	if hung {
		signal = syscall.SIGTERM
	} else if out.Err == nil {
		if err := x.awaitShutdown(ctx, r, shutdown, timeoutOr(a.StopTimeout)-out.Duration); err != nil {
			return unknown(fmt.Errorf("the stop script of application %s has run, but %w", r.Name, err))
		}
	}
	if err := x.end(context.WithoutCancel(ctx), r, signal, endGrace); err != nil {
		return unknown(fmt.Errorf("the stop script of application %s has run, but %w", r.Name, err))
	}
	if err := x.records.Save(r, executor.AppRecord{}); err != nil {
		return unknown(err)
	}
	executor.EndHandover(ctx, r)
	if out.Err != nil {
		x.log.Warn("the stop script failed, but no process of the application is running any more", "application", r.Name, "group", r.Group, "cause", out.Err.Error())
		return executor.Result{Status: executor.Stopped,
			Detail: fmt.Sprintf("application %s is stopped and no process of it is running, but its stop script failed: %v", r.Name, out.Err)}
	}
	return executor.Result{Status: executor.Stopped,
		Detail: fmt.Sprintf("the stop script of application %s ended with 0 after %s", r.Name, out.Duration.Round(time.Millisecond))}
}

// remains explains why the application is not known to be stopped after its stop script failed. It returns nil if
// nothing is left of it.
func (x *Applications) remains(ctx context.Context, r executor.Resource, rec executor.AppRecord, before bool, out executor.Outcome) error {
	failed := fmt.Errorf("stop application %s: %w", r.Name, out.Err)
	if ctx.Err() != nil || errors.Is(out.Err, executor.ErrStuck) {
		return failed
	}
	alive, err := x.run.Alive(executor.ScopeOf(r))
	switch {
	case err != nil:
		return errors.Join(failed, fmt.Errorf("find its processes: %w", err))
	case alive:
		return failed
	case before:
		return nil // they have exited in the meantime
	}
	// It may be running without a known process, if it was started through a service manager or restarted by hand.
	ctx, cancel := iostall.WithTimeout(ctx, lastLook)
	defer cancel()
	switch seen, says := x.look(ctx, r); {
	case seen == executor.Stopped:
		return nil
	case seen == executor.Unknown && (rec.Processes || rec.State != executor.AppStarted):
		return nil // its processes have died, or its start failed and nothing of it was left
	case seen == executor.Unknown:
		return failed
	default:
		return fmt.Errorf("%w; it is still running: %s", failed, says)
	}
}

func (x *Applications) stopFailed(ctx context.Context, r executor.Resource, err error) executor.Result {
	alive, lerr := x.run.Alive(executor.ScopeOf(r))
	if lerr != nil || !alive || ctx.Err() != nil {
		return unknown(err)
	}
	return executor.Result{Status: executor.Running, Detail: err.Error() + fmt.Sprintf("; processes of application %s are still running", r.Name), Err: err}
}
