package resources

import (
	"context"
	"errors"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// An action is one call of an executor.
type action = func(context.Context) executor.Result

// Replicas keeps the steps on replicated resources in order with the work on their standbys. Each of its first three
// methods runs the action, unless that would be unsafe.
type Replicas interface {
	Promote(ctx context.Context, r executor.Resource, start action) executor.Result
	Demote(ctx context.Context, r executor.Resource, stop action) executor.Result
	Probe(ctx context.Context, r executor.Resource, probe action) executor.Result
	// AwaitWrites waits while the group's primary cannot confirm writes for want of the log.
	AwaitWrites(group string)
}

// act runs an action that probes, starts or stops a resource.
func (wk *Worker) act(ctx context.Context, r executor.Resource, j Job, do action) executor.Result {
	switch j {
	case JobStop:
		defer wk.endIfHung(ctx, r)()
		defer wk.watchStop(ctx, r)()
	case JobStart:
		if r.App != nil {
			wk.firstStops.Delete(r.Name)
			wk.retainers.lastStart.Store(executor.Ticks() + ownIfNamed)
			defer func() { wk.retainers.lastStart.Store(executor.Ticks()) }()
		}
	}
	replicas := wk.needs.Replicas
	switch {
	case !replica.Is(r), replicas == nil && j != JobStart:
		return do(ctx)
	case replicas == nil:
		return executor.Result{Status: executor.Unknown, Err: errors.New("only the cluster knows whether this copy is current")}
	case j == JobStart:
		return replicas.Promote(ctx, r, do)
	case j == JobProbe:
		return replicas.Probe(ctx, r, do)
	}
	return replicas.Demote(ctx, r, do)
}

// dataOf returns the disks whose stalls pause the time limits of a group's monitors. The writes of a replicated group
// also wait for the log, and so for as long as a node's own disks may stall.
func (wk *Worker) dataOf(d *cluster.Definition, group string) *iostall.Disks {
	touch := func() {
		// A write to a silent disk could not be given up, and would keep its file system busy.
		if wk.AwaitDisks(wk.Context(), group); wk.Context().Err() == nil {
			iostall.TouchData(wk.mountPoints(d, group))
		}
	}
	outlast := func(ctx context.Context) bool { return wk.AwaitDisks(ctx, group) }
	if wk.needs.Replicas == nil || replica.Of(d, group, wk.Name()) == nil {
		return iostall.New(iostall.DataLimit, touch).Watched(outlast)
	}
	return iostall.New(iostall.NodeLimit, func() {
		wk.needs.Replicas.AwaitWrites(group)
		touch()
	}).Watched(outlast)
}
