package groups

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/agent/resources"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// A StorageJob is work on the disks of a group that is online here.
type StorageJob struct {
	Group string
	Is    func(executor.Resource) bool // selects the resource to work on
	Fresh *executor.Resource           // or a resource that the group is about to get
	Work  StorageWork
	Until context.Context //nolint:containedctx // limits the work, which the loop starts

	answer chan api.RemoteResult
}

// A StorageWork changes a resource with the help of its executor. It must return when ctx ends.
type StorageWork func(ctx context.Context, x executor.Executor, r executor.Resource) api.RemoteResult

func refused(format string, args ...any) api.RemoteResult {
	return api.RemoteResult{State: api.RemoteRefused, Exit: -1, Detail: fmt.Sprintf(format, args...)}
}

// StorageWork lets the work begin, and awaits its result. Waiting: not now.
func (m *Groups) StorageWork(j StorageJob) api.RemoteResult {
	j.answer = make(chan api.RemoteResult, 1)
	m.OnLoop(func() { m.gotStorageJob(j) })
	select {
	case r := <-j.answer:
		return r
	case <-m.Context().Done():
		return api.RemoteResult{State: api.RemoteUnknown, Exit: -1, Detail: "this daemon stops"}
	}
}

// gotStorageJob begins the work, or says why not. Waiting: not now.
func (m *Groups) gotStorageJob(j StorageJob) {
	view, now := m.View(), m.Now()
	g, i := m.Get(j.Group), view.Instance(j.Group, m.Name())
	switch {
	case i.State == state.Unmanaged:
		j.answer <- refused("group %s is UNMANAGED on node %s, so the cluster does not change it", j.Group, m.Name())
		return
	case !i.Held || i.State != state.Online || g.Known.Started == 0 || g.Known.Started != i.Generation || g.Known.Leaving:
		j.answer <- refused("group %s is not online on node %s", j.Group, m.Name())
		return
	case m.needs.Watchdog.LeaseEnds(now, 0) || m.needs.Watchdog.CutOff():
		j.answer <- refused("node %s has no lease to write to the disks of group %s", m.Name(), j.Group)
		return
	case g.Job != "" || len(i.Changes) > 0:
		j.answer <- api.RemoteResult{State: api.RemoteWaiting}
		return
	}
	t, err := m.needs.Worker.Target(view.Definition, j.Group, g.Known.Started)
	at := -1
	if j.Fresh == nil {
		at = slices.IndexFunc(t.Resources, j.Is)
	}
	if err != nil || j.Fresh == nil && at < 0 {
		j.answer <- refused("group %s does not have it yet", j.Group)
		return
	}
	r := j.Fresh
	if r == nil {
		r = &t.Resources[at]
	}
	ctx, cancel := context.WithCancel(m.Context())
	stop := context.AfterFunc(j.Until, cancel)
	g.Job, g.Cancel, g.jobBegan = resources.JobChange, cancel, now
	m.Go(func(context.Context) {
		defer cancel()
		defer stop()
		var res api.RemoteResult
		if err := m.needs.Worker.Blocked(*r); err != nil {
			res = refused("%v", err)
		} else {
			res = j.Work(executor.WithGeneration(ctx, t.Generation), m.needs.Executors[r.Kind], *r)
		}
		if ctx.Err() != nil && res.State == api.RemoteFailed {
			res.Detail = "it was interrupted, because its time ran out or the group had to leave. Repeat the command to finish it: " + res.Detail
		}
		m.done(Finished{Done: resources.Done{Group: j.Group, Generation: t.Generation, Job: resources.JobChange, Status: executor.Running}})
		j.answer <- res
	})
}
