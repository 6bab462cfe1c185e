package routes

import (
	"context"
	"strconv"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	// portPause is below the 5 s after which a balancer probes again.
	portPause    = 2 * time.Second
	foreignPause = 10 * time.Second
)

func (rt *Routes) portKeeper(group string) func(context.Context, *job) {
	return func(ctx context.Context, j *job) { rt.keepPort(ctx, j, group) }
}

// keepPort keeps a group's listener running. With the port 0, it ends that listener.
func (rt *Routes) keepPort(ctx context.Context, j *job, group string) {
	for failed := false; ctx.Err() == nil; _ = sleep.For(ctx, portPause) {
		var err error
		if !j.asItIs {
			err = rt.needs.Ports.Set(ctx, group, j.port)
		}
		if err == nil && j.port != 0 {
			err = rt.needs.Ports.Revive(ctx, group)
		}
		switch {
		case err == nil && j.port == 0, ctx.Err() != nil:
			return
		case err == nil && failed:
			rt.note(func() { j.trouble = nil })
		case err != nil && !failed:
			kind := problem.ProbePortClosed
			if j.port == 0 {
				kind = problem.ProbePortLeft
			}
			rt.note(func() { j.trouble = concern.Only(rt.portCause(kind, group, j.port).Because(err.Error())) })
		}
		failed = err != nil
	}
}

func (rt *Routes) portCause(kind *problem.Kind, group string, port int) problem.Cause {
	return kind.About(group).In(group).On(rt.Name()).With("port", strconv.Itoa(port))
}

// isTaken reports whether another program listens here on the probe port of a group that could come.
func (rt *Routes) isTaken(view *state.State, g *cluster.ResourceGroup) bool {
	return g.ProbePort != 0 && g.Has(rt.Name()) && !view.Instance(g.Name, rt.Name()).Held && rt.needs.Ports.Foreign(g.Name, g.ProbePort)
}

// Watch names the programs that listen on the probe port of a group that is not here, until the context is done.
func (rt *Routes) Watch(ctx context.Context) {
	opened := rt.needs.Ports.Groups()
	rt.OnLoop(func() { rt.leftover = append(rt.leftover, opened...) })
	for ; ctx.Err() == nil; _ = sleep.For(ctx, foreignPause) {
		view := rt.View()
		if view.Definition == nil {
			continue
		}
		var list []concern.Concern
		for i := range view.Definition.ResourceGroups {
			if g := &view.Definition.ResourceGroups[i]; rt.isTaken(view, g) {
				list = append(list, concern.Of(rt.portCause(problem.ProbePortTaken, g.Name, g.ProbePort)))
			}
		}
		rt.Concerns.Raise("probe-ports", list)
	}
}
