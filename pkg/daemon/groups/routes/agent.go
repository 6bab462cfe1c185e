package routes

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	// Pauses double from firstPause on. The first checks come soon, because a call of the former holder may act late.
	firstPause = 2 * time.Second
	checkPause = time.Minute
	// A repair waits less while the address has never led here, because the service is then probably down.
	repairPause, urgentPause = 30 * time.Second, 10 * time.Second
	// givesUpAfter is how many starts must fail before another node is tried.
	givesUpAfter = 3
	leasePoll    = 100 * time.Millisecond
)

// An origin is what is known of a route when its job begins.
type origin int

const (
	arrived   origin = iota // the address has just come up
	unproven                // it was up, but start has not succeeded with these parameters
	confirmed               // start has succeeded
)

// keepRoute calls an address's agent. It begins with start unless that is known to have succeeded for this holder and
// these parameters, because many a monitor sees only this node. hasLed says that the agent has succeeded here before.
func (rt *Routes) keepRoute(ctx context.Context, j *job, from origin, hasLed bool) {
	if from != confirmed && rt.setRoute(ctx, j, from == arrived, hasLed) && from == arrived {
		rt.needs.Connections.Acquired(j.address.Name) // the answers of the old clients get here only now
	}
	for ctx.Err() == nil {
		rt.watchRoute(ctx, j, hasLed)
		rt.setRoute(ctx, j, false, hasLed || j.set)
	}
}

// watchRoute returns when a check fails.
func (rt *Routes) watchRoute(ctx context.Context, j *job, hasLed bool) {
	for pause := firstPause; ; pause = min(2*pause, checkPause) {
		if j.set && !j.rest(ctx, pause) {
			return
		}
		if err := rt.needs.Executors.Route(ctx, j.address, executor.RouteCheck); err != nil {
			if ctx.Err() == nil && (hasLed || j.set) {
				rt.fail(j, true, err)
			}
			return
		}
		if !j.set {
			rt.note(func() { j.set = true })
		}
	}
}

// setRoute runs the agent's start until its monitor confirms it, because an API may accept a call and change nothing.
// leased says that the first call needs no new lease. It returns false if the job has ended.
func (rt *Routes) setRoute(ctx context.Context, j *job, leased, hasLed bool) bool {
	longest := urgentPause
	if hasLed {
		longest = repairPause
	}
	for failures, pause := 1, firstPause; leased || rt.awaitGrant(ctx) == nil; failures, pause = failures+1, min(2*pause, longest) {
		err := rt.needs.Executors.Route(ctx, j.address, executor.RouteSet)
		if err == nil {
			if err = rt.needs.Executors.Route(ctx, j.address, executor.RouteCheck); err != nil {
				err = fmt.Errorf("the agent's start ended with 0, but %w", err)
			}
		}
		switch {
		case ctx.Err() != nil:
			return false
		case err == nil:
			rt.Log().Info("the address leads here", "address", j.address.Name, "group", j.address.Group)
			rt.note(func() { j.set, j.failure, j.trouble = true, "", nil })
			return true
		case failures == 1: // a text that changes would cost an entry in the log each time
			rt.fail(j, hasLed, err)
		case failures == givesUpAfter:
			rt.note(func() {
				j.failure = redact.ForLog("address " + j.address.Name + " could not be routed: " + err.Error())
			})
		}
		if leased = false; sleep.For(ctx, pause) != nil {
			return false
		}
	}
	return false
}

// rest pauses until the next check is due or wanted. It returns false if the job has ended.
func (j *job) rest(ctx context.Context, pause time.Duration) bool {
	t := time.NewTimer(pause)
	defer t.Stop()
	select {
	case <-t.C:
	case <-j.doubted:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// fail reports a failure of the agent. Where it succeeded last, the address may still lead, so the group should stay.
func (rt *Routes) fail(j *job, hasLed bool, err error) {
	var list []concern.Concern
	if !hasLed {
		list = concern.Only(rt.causeOf(j.address, problem.RouteNotSet, err.Error()))
	}
	if hasLed || ledLastTo(rt.View(), j.address.Group, rt.Name()) {
		list = append(list, concern.Of(rt.causeOf(j.address, problem.RouteUnknown, err.Error())))
	}
	rt.Log().Warn(list[0].What, "cause", err)
	rt.note(func() { j.trouble = list })
}

// ledLastTo reports whether the group's agents have succeeded last on that node.
func ledLastTo(view *state.State, group, node string) bool {
	g := view.Group(group)
	return g != nil && g.Route != nil && g.Route.Node == node
}

// isConfirmed reports whether the log has a success for the group's present holder, which is this node.
func (rt *Routes) isConfirmed(view *state.State, group string) bool {
	return view.Group(group) != nil && view.Group(group).Route.IsSet(view.Instance(group, rt.Name()).Generation)
}

func (rt *Routes) causeOf(address executor.Resource, kind *problem.Kind, why string) problem.Cause {
	return kind.About(address.Name).In(address.Group).On(rt.Name()).With("agent", address.IP.Router.Agent).Because(why)
}

// awaitGrant waits for a lease that is requested from now on. The clock alone would not do: it may have stood still in a
// pause of the machine, after which this node would take the route from the group's new holder.
func (rt *Routes) awaitGrant(ctx context.Context) error {
	for due := rt.Now(); ; {
		if l := rt.Shared.Lease.Load(); l != nil && l.Requested >= due && rt.Now().Sub(l.Requested) < l.Soft {
			return nil
		}
		if err := sleep.For(ctx, leasePoll); err != nil {
			return err
		}
	}
}
