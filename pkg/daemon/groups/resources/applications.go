package resources

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/endpoint"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor/portcheck"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

const eventServerKilled = "server_killed"

// Look asks an application's monitors once whether it runs.
func (wk *Worker) Look(ctx context.Context, r executor.Resource) (executor.Status, string) {
	d := wk.View().Definition
	if r.App == nil || d == nil {
		return executor.Unknown, ""
	}
	s, detail := monitor.Look(ctx, wk.MonitorConfig(d, r, 0, true))
	return executor.Status(s), detail
}

// TooLong raises config_too_long when a command has run for longer than it should.
func (wk *Worker) TooLong(c executor.Command, elapsed time.Duration) {
	text := fmt.Sprintf("%s of %s has been running on node %s for %d seconds; please check", c.Op, c.Scope, wk.Name(), int(elapsed.Seconds()))
	wk.Log().Warn("config_too_long", "what", text)
	wk.Submit(&state.Command{Note: &state.Note{Event: state.EventConfigTooLong, Node: wk.Name(), Group: c.Scope.Group, Sentence: text}})
}

// TellOfAdopted puts what happens to an application's processes that somebody else has started into the history.
func (wk *Worker) TellOfAdopted(r executor.Resource, killed bool, sentence string) {
	event := state.EventServerRestartComplete
	if killed {
		event = state.EventForeignResource
	}
	wk.Submit(&state.Command{Note: &state.Note{Event: event, Node: wk.Name(), Group: r.Group, Sentence: redact.ForLog(sentence)}})
}

// TellOfKilled puts the kill of processes that an application's stop script has left into the history.
func (wk *Worker) TellOfKilled(r executor.Resource, sentence string) {
	wk.Submit(&state.Command{Note: &state.Note{Event: eventServerKilled, Node: wk.Name(), Group: r.Group, Sentence: redact.ForLog(sentence)}})
}

// MonitorConfig builds a monitor's configuration: methods run through the command runner, and restarts through the
// application's own executor.
func (wk *Worker) MonitorConfig(d *cluster.Definition, r executor.Resource, generation uint64, running bool) monitor.Config {
	c := monitor.Config{App: *r.App, Logger: wk.Log(), Running: running, Whose: wk.whose(r), Own: wk.own(r), Proofs: wk.Proofs,
		Run: func(ctx context.Context, method monitor.Method) monitor.Outcome {
			return wk.runMethod(ctx, r, method)
		},
		Look: func(ctx context.Context, depth int) (monitor.State, string) {
			return wk.lookAtAgent(executor.WithMonitorInterval(ctx, agentInterval(d, r.App, depth)), r, depth)
		},
		Ask: func(ctx context.Context, e endpoint.Endpoint) portcheck.Result {
			// A watch outlives a change of the group's addresses.
			place := cmp.Or(wk.View().Definition, d).PlaceOfGroup(r.Group, wk.Name())
			return portcheck.Checker{}.Ask(ctx, portcheck.Question{Endpoint: e, Place: place})
		},
		Cleanup: func(ctx context.Context, method string) error {
			wk.adopt(ctx, d, r, executor.Alike) // what was started by hand ends with the rest
			err := wk.restarter(WithFailed(ctx, r.Name), generation, r, JobStop, func(ctx context.Context, x executor.Restarter, r executor.Resource) error {
				return x.Cleanup(ctx, r, method)
			})
			if errors.Is(err, executor.ErrUnstoppable) {
				return monitor.Final{Err: err}
			}
			return err
		},
		Restart: func(ctx context.Context, method string) error {
			wk.awaitHands(ctx, d, r)
			return wk.restarter(ctx, generation, r, JobStart, func(ctx context.Context, x executor.Restarter, r executor.Resource) error {
				return x.Restart(ctx, r, method)
			})
		}}
	if x, ok := wk.needs.Executors[r.Kind].(executor.Supervisor); ok {
		c.MainProcess = func(ctx context.Context) (int, bool) { return x.MainProcess(ctx, r) }
	}
	if x, ok := wk.needs.Executors[r.Kind].(executor.RestartWatcher); ok {
		c.AwaitRequestedStart = func(ctx context.Context) time.Time {
			ctx, cancel := iostall.WithTimeout(ctx, wk.limitOf(ctx, r, JobStop)+wk.limitOf(ctx, r, JobStart))
			defer cancel()
			return x.AwaitRequestedStart(ctx, r)
		}
	}
	if x, ok := wk.needs.Executors[r.Kind].(executor.HandWatcher); ok {
		c.MayBeStarting = func(ctx context.Context, within time.Duration) bool {
			wk.adopt(ctx, d, r, executor.Kin) // it is asked after a time without monitors
			return x.MayBeStarting(r, within)
		}
		c.Twins = func() []int { return x.Twins(r) }
	} else if r.App.Agent != "" {
		c.MayBeStarting = func(ctx context.Context, _ time.Duration) bool {
			is, _ := wk.lookAtAgent(ctx, r, 0)
			return is != monitor.StateStopped
		}
	}
	if x, ok := wk.needs.Executors[r.Kind].(executor.Bequeather); ok {
		c.Programs = func() []string { return x.Programs(r) }
		c.Presumed = func() []string { return x.Presumed(r) }
		c.Heirless = func(programs []string) (bool, []int) { return x.Heirless(r, programs) }
	}
	c.Monitors = d.MonitorsOf(r.App)
	c.Data = wk.dataOf(d, r.Group)
	return c
}

// awaitHands lets somebody finish who has begun to start an application during its cleanup, and adopts that instance.
func (wk *Worker) awaitHands(ctx context.Context, d *cluster.Definition, r executor.Resource) {
	x, waits := wk.needs.Executors[r.Kind].(executor.RestartWatcher)
	if _, seeks := wk.seekerOf(r); waits && seeks {
		wait, cancel := iostall.WithTimeout(ctx, wk.limitOf(ctx, r, JobStart))
		defer cancel()
		x.AwaitRequestedStart(wait, r)
		wk.adopt(ctx, d, r, executor.Alike)
	}
}

// mountPoints returns the mount points of a group's file systems.
func (wk *Worker) mountPoints(d *cluster.Definition, group string) []string {
	t, _ := wk.Target(d, group, 0) // a group that cannot be resolved has none
	var points []string
	for _, r := range t.Resources {
		if x, ok := wk.needs.Executors[r.Kind].(executor.Mounter); ok {
			points = append(points, x.MountPoints(r)...)
		} else if r.FileSystem != nil {
			points = append(points, r.FileSystem.MountPoint)
		}
	}
	return points
}

// agentInterval returns the longest interval of the monitors that call an application's agent at this depth.
func agentInterval(d *cluster.Definition, a *cluster.ApplicationController, depth int) time.Duration {
	var longest time.Duration
	for _, m := range d.MonitorsOf(a) {
		if m.Type == monitor.TypeAgent && m.Depth == depth {
			longest = max(longest, m.MonitorInterval)
		}
	}
	return longest
}

// lookAtAgent probes an agent-run application through its executor.
func (wk *Worker) lookAtAgent(ctx context.Context, r executor.Resource, depth int) (monitor.State, string) {
	x := wk.needs.Executors[r.Kind]
	if x == nil || r.App.Agent == "" {
		return monitor.StateUnknown, fmt.Sprintf("application %s has no agent to ask", r.Name)
	}
	ctx, cancel := iostall.WithTimeout(ctx, wk.limitOf(ctx, r, JobProbe))
	defer cancel()
	var res executor.Result
	if w, ok := x.(executor.Watcher); ok {
		res = w.Monitor(ctx, r, depth)
	} else {
		res = x.Probe(ctx, r)
	}
	wk.needs.Metrics.ExecutorRun("method")
	return monitor.State(res.Status), SentenceOf(res)
}

// restarter makes the application's executor clean up or start again, with a timeout.
func (wk *Worker) restarter(ctx context.Context, generation uint64, r executor.Resource, j Job,
	do func(context.Context, executor.Restarter, executor.Resource) error) error {
	x, ok := wk.needs.Executors[r.Kind].(executor.Restarter)
	if !ok {
		return wk.Step(executor.WithGeneration(ctx, generation), r, j).Err
	}
	tried, began := wk.forAttempt(r, j), wk.Now()
	ctx, cancel := iostall.WithTimeout(executor.WithGeneration(ctx, generation), wk.limitOf(ctx, tried, j))
	defer cancel()
	err := wk.act(ctx, r, j, func(ctx context.Context) executor.Result {
		if err := do(ctx, x, tried); err != nil {
			return executor.Result{Status: executor.Unknown, Err: err}
		}
		if j == JobStart {
			return executor.Result{Status: executor.Running}
		}
		return executor.Result{Status: executor.Stopped}
	}).Err
	if j == JobStart {
		err = wk.attempted(ctx, r, tried, wk.Now().Sub(began), err)
	}
	wk.needs.Metrics.ExecutorRun(string(r.Kind))
	if err != nil {
		wk.needs.Metrics.ExecutorFailed(string(r.Kind))
	}
	return err
}

func (wk *Worker) runMethod(ctx context.Context, r executor.Resource, method monitor.Method) monitor.Outcome {
	o := wk.needs.Runner.Run(ctx, executor.Command{Scope: executor.ScopeOf(r), Op: method.Op, Path: method.Path, Args: method.Args,
		Redact: cluster.SecretsOfCommand(method.Path, method.Args), Timeout: method.Timeout, KillSignal: method.Signal, Unrecorded: method.Op == "monitor" || method.Op == "notify",
		Keep: method.Op == "restart", Env: []string{"HOLDFAST_GROUP=" + r.Group, "HOLDFAST_NODE=" + wk.Name(), "HOLDFAST_RESOURCE=" + r.Name}})
	wk.needs.Metrics.ExecutorRun("method")
	return monitor.Outcome{Exit: o.Exit, Hung: IsTimeout(o.Err), Err: o.Err,
		CannotRun: o.Err != nil && !IsTimeout(o.Err) && (!o.Executed || o.Exit == 126 || o.Exit == 127)}
}

// whose returns a function that tells an application's process monitors which processes they may claim. Processes of
// another group are never theirs, and those that predate the application's start are doubtful.
func (wk *Worker) whose(r executor.Resource) func(ctx context.Context, pid int, started uint64) monitor.Claim {
	return func(ctx context.Context, pid int, started uint64) monitor.Claim {
		owner := executor.Nobody
		if x, ok := wk.needs.Executors[r.Kind].(executor.Attributor); ok {
			owner = x.Attribute(ctx, r, pid, started)
		} else if wk.needs.Runner != nil {
			owner = wk.needs.Runner.OwnerOf(executor.ScopeOf(r), pid)
		}
		switch owner {
		case executor.Own:
			return monitor.Own
		case executor.Other:
			return monitor.Foreign
		case executor.Older:
			return monitor.Older
		}
		return monitor.Possible
	}
}

// own returns a function that lists an application's processes for its monitors, or nil if its executor does not know
// them.
func (wk *Worker) own(r executor.Resource) func(context.Context) []int {
	x, ok := wk.needs.Executors[r.Kind].(executor.Attributor)
	if !ok {
		return nil
	}
	return func(context.Context) []int { return x.Living(r) }
}
