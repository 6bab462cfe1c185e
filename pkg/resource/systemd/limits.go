package systemd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// unlimited stands for "infinity". Sums of a few such limits do not overflow.
const unlimited = 365 * 24 * time.Hour

// Limit returns the definition's timeout, plus some time for checking. Without one, runJob finds the end.
func (x *Units) Limit(ctx context.Context, r executor.Resource, op string) time.Duration {
	switch {
	case op == executor.OpProbe:
		return executor.MonitorTimeout(ctx, r, askTimeout)
	case r.App == nil:
		return 0
	case op == executor.OpStart:
		return cmp.Or(r.App.StartTimeout, unlimited) + 2*askTimeout
	}
	return cmp.Or(r.App.StopTimeout, unlimited) + 2*askTimeout
}

// runJob starts or stops a unit. A timeout that is set in the definition is final. Otherwise systemd enforces the
// unit's own, which applies to each of its commands, and which a recovering database extends (EXTEND_TIMEOUT_USEC).
// So after that time the job is given up only if systemd is not working on the unit.
func (x *Units) runJob(ctx context.Context, r executor.Resource, op string, set, own time.Duration, args ...string) executor.Outcome {
	if set > 0 {
		return x.systemctl(ctx, r, op, set, args...)
	}
	own = cmp.Or(own, DefaultTimeout)
	ctx, cancel := context.WithCancelCause(ctx)
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		// It takes two findings in a row, because the job may just be ending.
		for pause, idle := own, 0; idle < 2; pause = slack {
			if sleep.For(ctx, pause) != nil {
				return
			}
			idle++
			if u, err := x.show(ctx, r); err == nil && (u.active == "activating" || u.active == "deactivating") {
				idle = 0
			}
		}
		cancel(fmt.Errorf("the job %w after %v, and systemd is not working on it; see systemctl list-jobs", executor.ErrTimeout, own))
	}()
	o := x.systemctl(ctx, r, op, unlimited, args...)
	cancel(nil)
	<-watched
	return o
}

// overdue reports whether the unit was told to stop, and the definition's time or its own has run out. With
// SendSIGKILL=no, systemd then leaves its processes running. A job that still waits for other units does not count.
func (x *Units) overdue(ctx context.Context, r executor.Resource, stop executor.Outcome) bool {
	u, err := x.show(ctx, r)
	return err == nil && (u.active == "deactivating" && errors.Is(stop.Err, executor.ErrTimeout) || u.active == "failed" && u.result == "timeout")
}

// outwait waits for an overdue unit that forbids SIGKILL, as for one without a limit. It kills it only if the stop
// comes to be in haste.
func (x *Units) outwait(ctx context.Context, r executor.Resource, name string) (executor.Result, error) {
	x.log.Warn("waiting for a unit that has not stopped in time, because it has SendSIGKILL=no", "unit", name)
	always := context.WithoutCancel(ctx)
	wait, cancel := executor.WhilePatient(always)
	defer cancel()
	for pause := 50 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		ended := sleep.For(wait, pause) != nil || ctx.Err() != nil && !errors.Is(context.Cause(ctx), context.DeadlineExceeded)
		switch res := x.Probe(always, r); {
		case res.Status == executor.Stopped:
			return res, nil
		case executor.InHaste(ctx):
			return x.kill(always, r, name, true, res)
		case ended:
			return res, fmt.Errorf("it has not ended, and is not killed because unit %s has SendSIGKILL=no", name)
		}
	}
}

// kill ends a unit whose stop is overdue. One without processes of its own only controls something that runs elsewhere,
// so the end of its stop command would prove nothing.
func (x *Units) kill(ctx context.Context, r executor.Resource, name string, own bool, res executor.Result) (executor.Result, error) {
	if !own {
		return res, fmt.Errorf("%w: its stop command has timed out, and the unit has no process of its own to kill", executor.ErrUnstoppable)
	}
	x.log.Warn("killing a unit that has not stopped in time", "unit", name)
	o := x.systemctl(ctx, r, "kill", askTimeout, "--signal=SIGKILL", name) // it also fails if a process has just ended
	// A large process needs time to give its memory back, and ExecStopPost= runs after that.
	wait, cancel := iostall.WithTimeout(ctx, 3*askTimeout)
	defer cancel()
	for pause := 50 * time.Millisecond; sleep.For(wait, pause) == nil; pause = min(2*pause, time.Second) {
		if res = x.Probe(ctx, r); res.Status == executor.Stopped {
			res.Detail = fmt.Sprintf("application %s: unit %s did not stop in time, so its processes were killed", r.Name, name)
			return res, nil
		}
	}
	return res, errors.Join(fmt.Errorf("%w: its stop has timed out, and SIGKILL has not ended it", executor.ErrUnstoppable), o.Err)
}
