package postgres

import (
	"context"
	"errors"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// faultsToFail is how often monitor_sql must fail in a row.
const faultsToFail = 3

// Monitor logs in as a new client would. A server that turns the cluster away has not failed: a restart would not change
// its rules, and would end the clients that it serves.
func (x *Applications) Monitor(ctx context.Context, r executor.Resource, _ int) (res executor.Result) {
	ctx, a := x.enter(ctx, r)
	failed := func(err error) { res = a.result(executor.Degraded, "has failed: %v", err) }
	defer pgserver.CatchPanic(ctx, failed)
	res = x.Probe(ctx, r)
	if err := a.failure(); err != nil && res.Status != executor.Stopped {
		failed(err)
	}
	if res.Status != executor.Running {
		return res
	}
	s := a.server()
	err := s.Login(ctx)
	if err == nil {
		err = s.RunMonitorSQL(ctx)
	}
	switch {
	case err == nil:
		a.faults.Store(0)
		a.primaryRisks.set(ofLogin)
	case ctx.Err() != nil || errors.Is(err, executor.ErrTimeout):
		return a.unknown(err)
	case errors.Is(err, pgserver.ErrNoLogin):
		return a.weighRefusal(ctx, s, res, err)
	case a.faults.Add(1) >= faultsToFail:
		a.faults.Store(0)
		return a.result(executor.Degraded, "has failed: %v", err)
	}
	return res
}

// weighRefusal returns running, and shows the refusal, unless the server answers nobody or is broken.
func (a app) weighRefusal(ctx context.Context, s pgserver.Server, running executor.Result, refusal error) executor.Result {
	recovers := a.dir.Recovers()
	switch answers, err := s.Answers(ctx); {
	case a.dir.SystemID() == "":
	case answers, err != nil:
		return a.weighDamage(ctx, s, running, refusal)
	case recovers || a.dir.Recovers(): // a restart would begin the same work again
		a.primaryRisks.set(ofLogin, replica.RiskOf(problem.DatabaseRecovers.New()))
		return running
	}
	return a.result(executor.Degraded, "has failed: %v", refusal)
}
