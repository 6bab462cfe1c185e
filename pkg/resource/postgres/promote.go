package postgres

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
)

// Start promotes this node's standby, and starts it first if it is down.
func (x *Applications) Start(ctx context.Context, r executor.Resource) executor.Result {
	ctx, a := x.enter(ctx, r)
	return a.act(ctx, a.start)
}

func (a app) start(ctx context.Context) executor.Result {
	began := time.Now()
	defer a.limitRestores(ctx)() // before the turn, which a standby's start may have
	release, err := a.take(ctx)
	if err != nil {
		return a.unknown(err)
	}
	defer release()
	switch res := a.Probe(ctx, a.r); res.Status {
	case executor.Running, executor.Unknown:
		return res
	case executor.Degraded:
		if err := a.halt(ctx); err != nil {
			return a.unknown(err)
		}
	}
	a.fault.Store(nil)
	if err := a.promote(ctx); err != nil {
		// The record of a failed start stays when the copy has caught up. The standby's report has the advice until then.
		if short, ok := errors.AsType[*shortfall](err); ok {
			err = errors.New("its copy lacked confirmed writes at that time: " + short.positions)
		}
		err = fmt.Errorf("promote application %s (%s): %w", a.r.Name, a.r.App.Agent, err)
		return executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
	}
	return a.result(executor.Running, "was promoted in %s", time.Since(began).Round(time.Millisecond))
}

// limitRestores keeps a silent archive from holding up the service, until stop is called. A synchronous standby has all
// that it needs. For other copies the archive may have more, which is worth a wait.
func (a app) limitRestores(ctx context.Context) (stop func()) {
	if a.r.App.Params["restore_command"] == "" {
		return func() {}
	}
	limit := 30 * time.Second
	if v := a.view(); a.synchronous() && v.Copies != nil && v.Copies.Chosen != v.Self {
		limit = time.Second
	}
	ctx, cancel := context.WithCancel(ctx)
	var done sync.WaitGroup
	done.Go(pgserver.GuardPanic(ctx, func() {
		if a.dir.LimitRestores(ctx, limit) > 0 {
			a.log.Warn("the server did not wait for restore_command", "application", a.r.Name, "limit", limit)
		}
	}))
	return func() { cancel(); done.Wait() }
}

// promote changes nothing until the copy is known to be complete, so after a refusal the last primary can go on.
func (a app) promote(ctx context.Context) error {
	a.watch.restart(a.synchronous())
	sight, err := a.sight(ctx)
	if err != nil {
		return err
	}
	resumes, prepare := sight.Role == pgserver.Down && a.mayResume(a.view()), a.prepareStandby
	if resumes {
		prepare = a.prepareResume
	}
	end, err := prepare(ctx)
	if err != nil {
		return err
	}
	v, s := a.view(), a.server()
	if err := errors.Join(s.SetTail(ctx, pgserver.Tail{}), a.announceDatabase(v), a.announceLineage(ctx, v, s), a.announcePromise(v, end, ""),
		a.forgetStop(v), a.announceDoubt(v, end)); err != nil {
		return err
	}
	a.recordCheckpoint(ctx, v) // that of a chosen copy may be lower than the last
	if err := a.o.Cluster.Flush(ctx, a.r.Group); err != nil {
		return err
	}
	for _, node := range others(v) {
		done, err := a.o.Cluster.Stale(ctx, a.r.Group, node, "it has not followed the new primary yet")
		if err != nil {
			return err
		}
		defer done()
	}
	if err := a.records.Save(a.r, executor.AppRecord{State: executor.AppStarting}); err != nil {
		return err
	}
	a.storeSettings()
	a.watch.restart(a.synchronous())
	if resumes {
		err = a.resume(ctx, v, s)
	} else {
		err = s.Promote(ctx)
	}
	if err != nil {
		return errors.Join(err, a.halt(ctx))
	}
	a.forgetApart(v)
	_ = s.FitSlots(ctx, v.Nodes) // the survey tries again, and shows a failure
	return a.records.Save(a.r, executor.AppRecord{State: executor.AppStarted})
}

// prepareStandby returns the end of a running standby that may be promoted.
func (a app) prepareStandby(ctx context.Context) (end pgserver.Point, _ error) {
	if s, err := a.sight(ctx); err != nil {
		return end, err
	} else if !s.Ready {
		if err := a.startStandby(ctx, 0); err != nil {
			return end, err
		}
	} else if err := a.mendStandby(ctx); err != nil {
		return end, err
	}
	v := a.view()
	if err := a.sameCopy(v); err != nil {
		return end, err
	}
	return a.completeReplay(ctx, v)
}
