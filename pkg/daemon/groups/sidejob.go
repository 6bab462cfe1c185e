package groups

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A SideJob is work on one resource of a group that is online here.
type SideJob struct {
	Group string
	Is    func(executor.Resource) bool // selects the resource to work on
	Fresh *executor.Resource           // or a resource that the group is about to get
	Work  SideWork
	Until context.Context //nolint:containedctx // limits the work, which the loop starts

	answer chan api.RemoteResult
}

// A SideWork changes a resource through its executor. It must return when ctx is done.
type SideWork func(ctx context.Context, x executor.Executor, r executor.Resource) api.RemoteResult

func refused(format string, args ...any) api.RemoteResult {
	return api.RemoteResult{State: api.RemoteRefused, Exit: -1, Detail: fmt.Sprintf(format, args...)}
}

// Beside starts the job and waits for its result. A Waiting result means that it cannot run now.
func (gs *Groups) Beside(j SideJob) api.RemoteResult {
	j.answer = make(chan api.RemoteResult, 1)
	gs.OnLoop(func() { gs.gotSideJob(j) })
	select {
	case r := <-j.answer:
		return r
	case <-gs.Context().Done():
		return api.RemoteResult{State: api.RemoteUnknown, Exit: -1, Detail: "this daemon stops"}
	}
}

// gotSideJob starts the job, or replies why it cannot. A Waiting result means that it cannot run now.
func (gs *Groups) gotSideJob(j SideJob) {
	view, now := gs.View(), gs.Now()
	g, i := gs.Get(j.Group), view.Instance(j.Group, gs.Name())
	switch {
	case i.State == state.Unmanaged:
		j.answer <- refused("group %s is UNMANAGED on node %s, so the cluster does not change it", j.Group, gs.Name())
		return
	case !i.Held || i.State != state.Online || g.Known.Started == 0 || g.Known.Started != i.Generation || g.Known.Leaving:
		j.answer <- refused("group %s is not online on node %s", j.Group, gs.Name())
		return
	case gs.needs.Watchdog.LeaseEnds(now, 0) || gs.needs.Watchdog.CutOff():
		j.answer <- refused("node %s has no lease to work on group %s", gs.Name(), j.Group)
		return
	case g.Job != "" || len(i.Changes) > 0:
		j.answer <- api.RemoteResult{State: api.RemoteWaiting}
		return
	}
	t, err := gs.needs.Worker.Target(view.Definition, j.Group, g.Known.Started)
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
	ctx, cancel := context.WithCancel(gs.Context())
	stop := context.AfterFunc(j.Until, cancel)
	g.Job, g.Cancel, g.jobBegan = resources.JobChange, cancel, now
	gs.Go(func(context.Context) {
		defer cancel()
		defer stop()
		var res api.RemoteResult
		if err := gs.needs.Worker.Blocked(*r); err != nil {
			res = refused("%v", err)
		} else {
			res = j.Work(executor.WithGeneration(ctx, t.Generation), gs.needs.Executors[r.Kind], *r)
		}
		if ctx.Err() != nil && res.State == api.RemoteFailed {
			res.Detail = "it was interrupted, because its time ran out or the group had to leave. Repeat the command to finish it: " + res.Detail
		}
		gs.done(Finished{Group: j.Group, Generation: t.Generation, Job: resources.JobChange, Status: executor.Running})
		j.answer <- res
	})
}
