package groups

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A moved address answers until its former node has the change too. After these tries, Losses goes on more slowly.
const movedTries, movedPause = 8, 250 * time.Millisecond

// followPersistentIPs configures the persistent addresses that were added for this node, and drops those that were
// removed.
func (cs *Changes) followPersistentIPs(old, fresh *cluster.Definition) {
	after, err := resources.PersistentIPsOf(fresh, cs.Name())
	if err != nil {
		cs.Log().Error("persistent addresses", "error", err)
		return
	}
	var before []executor.Resource
	if old != nil {
		before, _ = resources.PersistentIPsOf(old, cs.Name())
	}
	for _, r := range resources.Differ(before, after) {
		cs.Go(func(context.Context) { cs.needs.Worker.Step(cs.Context(), r, resources.JobStop) })
	}
	for _, r := range after {
		r = cs.needs.Worker.WithFailed(r)
		tries := 1
		if old != nil && slices.ContainsFunc(old.PersistentIPs, func(p cluster.PersistentIP) bool { return p.Address == r.IP.Address && p.Node != cs.Name() }) {
			tries = movedTries
		}
		cs.Go(func(context.Context) { cs.startPersistent(r, tries) })
	}
}

func (cs *Changes) startPersistent(r executor.Resource, tries int) {
	ctx, worker := cs.Context(), cs.needs.Worker
	for try := 1; worker.Step(ctx, r, resources.JobStart).Err != nil && try < tries; try++ {
		if sleep.For(ctx, movedPause) != nil || !hasPersistent(cs.View().Definition, cs.Name(), r) {
			return
		}
	}
}

func hasPersistent(d *cluster.Definition, node string, r executor.Resource) bool {
	return d != nil && slices.ContainsFunc(d.PersistentIPs, func(p cluster.PersistentIP) bool {
		return p.Node == node && p.Name == r.Name && p.Address == r.IP.Address
	})
}
