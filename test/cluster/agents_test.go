package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// errExit1 makes a snag act like an agent's action that exits with 1.
var errExit1 = errors.New("it exits with 1")

// failedProbe returns what package ocf makes of a monitor that exits with 1, or gives no answer.
func failedProbe(err error) executor.Result {
	if errors.Is(err, errExit1) {
		return executor.Result{Status: executor.Degraded, Detail: "its monitor has failed: " + err.Error()}
	}
	return executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
}

// An ocfAgent is a stand-in for package ocf. Like that, it asks the monitor before a start and after every action, and
// believes only the monitor.
type ocfAgent struct{ executor.Executor }

var _ executor.Watcher = (*ocfAgent)(nil)

func (a *ocfAgent) Monitor(ctx context.Context, r executor.Resource, _ int) executor.Result {
	return a.Probe(ctx, r)
}

func (a *ocfAgent) Start(ctx context.Context, r executor.Resource) executor.Result {
	if h, ok := a.Executor.(*hand); ok && r.Name == "g1_app" {
		h.p.m.byHand.Store(false) // the cluster adopts it, which the ledger must see as a start
	}
	switch before := a.Probe(ctx, r); before.Status {
	case executor.Stopped:
	case executor.Degraded:
		if res := a.Stop(ctx, r); res.Err != nil {
			return res
		}
	default:
		return before
	}
	if res := a.Executor.Start(ctx, r); res.Err != nil {
		return executor.Result{Status: executor.Unknown, Detail: res.Detail, Err: res.Err}
	}
	return a.confirm(ctx, r, "start", executor.Running)
}

func (a *ocfAgent) Stop(ctx context.Context, r executor.Resource) executor.Result {
	if before := a.Probe(ctx, r); before.Status == executor.Stopped {
		return before
	}
	stop := a.Executor.Stop(ctx, r)
	after := a.confirm(context.WithoutCancel(ctx), r, "stop", executor.Stopped)
	if after.Err != nil && stop.Err != nil {
		after.Err = stop.Err
	}
	return after
}

func (a *ocfAgent) confirm(ctx context.Context, r executor.Resource, action string, goal executor.Status) executor.Result {
	res := a.Probe(ctx, r)
	if res.Status != goal {
		res.Err = fmt.Errorf("the %s of application %s ended with 0, but %s", action, r.Name, res.Detail)
	}
	return res
}
