package script

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// The scripts of a detached application only announce a change, as keepalived's notify scripts do. Nobody waits for their
// end, so the record alone says whether the application counts as started.

// A script lets the earlier ones of its sequence finish, but only until they have run for this long, because they may
// never end.
const (
	// headStart is about the time for which keepalived stays BACKUP before it can become MASTER.
	headStart = 3 * time.Second
	// headStartBeforeStop is shorter, because the group's address cannot move meanwhile.
	headStartBeforeStop = time.Second
)

// A launch is a script that was started, and may still run.
type launch struct {
	sequence string
	began    time.Time
	ended    chan struct{}
}

// launches keeps detached scripts in order. It is safe for concurrent use.
type launches struct {
	mu     sync.Mutex
	recent []launch
}

// enter waits for the turn of a script, and returns the function to call when the script has ended.
func (l *launches) enter(ctx context.Context, sequence string, patience time.Duration) (ended func()) {
	l.mu.Lock()
	l.recent = slices.DeleteFunc(l.recent, func(e launch) bool { return time.Since(e.began) >= headStart })
	earlier := slices.DeleteFunc(slices.Clone(l.recent), func(e launch) bool { return e.sequence != sequence })
	l.mu.Unlock()
	for _, e := range earlier {
		select {
		case <-e.ended:
		case <-time.After(patience - time.Since(e.began)):
		case <-ctx.Done():
		}
	}
	own := launch{sequence, time.Now(), make(chan struct{})}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.recent = append(l.recent, own)
	return func() { close(own.ended) }
}

// launch starts a script in its turn, and does not wait for its end.
func (x *Applications) launch(ctx context.Context, r executor.Resource, c executor.Command, patience time.Duration) error {
	c.Scope, c.Env, c.Detached, c.Background = executor.ScopeOf(r), Environment(x.run.Node(), r), true, true
	c.Ended = x.launches.enter(ctx, cmp.Or(r.App.Sequence, r.Group), patience)
	out := x.run.Run(ctx, c)
	if !out.Executed {
		c.Ended()
	}
	return out.Err
}

func (x *Applications) startDetached(ctx context.Context, r executor.Resource) executor.Result {
	if err := x.launch(ctx, r, executor.Command{Op: "start", Path: r.App.StartScript, Args: r.App.StartArgs, Redact: r.App.Secrets()}, headStart); err != nil {
		err = fmt.Errorf("start application %s: %w", r.Name, err)
		return executor.Result{Status: x.Probe(ctx, r).Status, Detail: err.Error(), Err: err}
	}
	if err := x.records.Save(r, executor.AppRecord{State: executor.AppStarted, Began: executor.Ticks()}); err != nil {
		return unknown(err)
	}
	return executor.Result{Status: executor.Running,
		Detail: fmt.Sprintf("the start script of application %s was started; Holdfast does not wait for its end", r.Name)}
}

// stopDetached lets the group go even if the script cannot run. The check of readiness shows that fault.
func (x *Applications) stopDetached(ctx context.Context, r executor.Resource) executor.Result {
	detail := fmt.Sprintf("the stop script of application %s was started; Holdfast does not wait for its end", r.Name)
	err := x.launch(ctx, r, executor.Command{Op: "stop", Path: r.App.StopScript, Args: r.App.StopArgs, Redact: r.App.Secrets()}, headStartBeforeStop)
	if err != nil && ctx.Err() != nil {
		return unknown(fmt.Errorf("stop application %s: %w", r.Name, err))
	}
	if err != nil {
		detail = fmt.Sprintf("the stop script of application %s could not be started: %v", r.Name, err)
	}
	// It has processes only if it was started before it became detached.
	if err := x.run.EndScope(context.WithoutCancel(ctx), executor.ScopeOf(r), 0, 0); err != nil {
		return unknown(err)
	}
	if err := x.records.Save(r, executor.AppRecord{}); err != nil {
		return unknown(err)
	}
	executor.EndHandover(ctx, r)
	return executor.Result{Status: executor.Stopped, Detail: detail}
}

// checkWrapped checks the programs that an application's scripts run through a wrapper.
func (x *Applications) checkWrapped(r executor.Resource) error {
	a, node, check := r.App, x.run.Node(), executor.CheckWrappedOwners
	if a.Detached {
		check = executor.CheckWrapped
	}
	err := errors.Join(check(node, a.StartScript, a.StartArgs), check(node, a.StopScript, a.StopArgs))
	if err != nil {
		return fmt.Errorf("a script of application %s: %w", a.Name, err)
	}
	return nil
}
