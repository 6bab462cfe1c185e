package ocf

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/script"
)

// DefaultTimeout applies to an action for which the agent advises no timeout, as in Pacemaker.
const DefaultTimeout = 20 * time.Second

const (
	metaTimeout = 20 * time.Second
	// watchInterval is the interval passed to an agent's monitor when the call is not a probe. Agents only distinguish
	// zero from non-zero.
	watchInterval = 10 * time.Second
	maxTimeout    = 24 * time.Hour // caps the timeout that an agent can ask for
)

// An agent is a resource agent found on this machine.
type agent struct {
	name cluster.AgentName
	meta *Meta
	// command returns the program and arguments for an action, or false if the agent has no such action.
	command func(action string) (path string, args []string, ok bool)
	env     []string
}

// A catalogue finds agents. It returns errNotInstalled if this node has no agent of that name.
type catalogue interface {
	find(ctx context.Context, r executor.Resource) (*agent, error)
}

var (
	errNotInstalled = errors.New("not installed here")
	errMissing      = errors.New("internal error: the resource has no application")
)

// Applications is the executor of applications that agents run.
type Applications struct {
	kind executor.Kind
	run  *executor.Runner
	from catalogue
	log  *slog.Logger
	// records is used only to interpret an agent's inconclusive answers: "not installed", "wrongly configured".
	records executor.AppRecords

	mu   sync.Mutex
	busy map[executor.Scope]chan struct{} // one action at a time on one resource
}

var (
	_ executor.Executor  = (*Applications)(nil)
	_ executor.Restarter = (*Applications)(nil)
	_ executor.Watcher   = (*Applications)(nil)
	_ executor.Timed     = (*Applications)(nil)
	_ executor.Fitter    = (*Applications)(nil)
)

func newApplications(kind executor.Kind, run *executor.Runner, from catalogue, log *slog.Logger) *Applications {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	return &Applications{kind: kind, run: run, from: from, log: log.With("component", string(kind)), busy: map[executor.Scope]chan struct{}{},
		records: executor.NewAppRecords(run, "agents", string(kind)+".")}
}

// Kind is executor.KindOCF or executor.KindUser.
func (x *Applications) Kind() executor.Kind { return x.kind }

// Validate checks that the agent exists, may be run, is not promotable, and accepts the parameters, including in its
// own validate-all.
func (x *Applications) Validate(ctx context.Context, r executor.Resource) error {
	a, err := x.fit(ctx, r)
	if err != nil {
		return err
	}
	if !a.meta.Has("validate-all") {
		return nil
	}
	release, err := x.lock(ctx, r)
	if err != nil {
		return err
	}
	defer release()
	o, err := x.act(ctx, r, a, call{action: "validate-all", unrecorded: true, looks: true})
	if err != nil {
		return err
	}
	if o.Exit == exitUnimplemented || o.Hindered {
		return nil
	}
	if err := explain("validate-all", o); err != nil {
		return &executor.RejectedError{Output: o.Output, MayStart: o.Exit == exitArguments,
			Err: fmt.Errorf("%s (%s): %w", subject(r), a.name, err)}
	}
	return nil
}

// Fit is the part of Validate that does not run the agent, once its meta-data is known.
func (x *Applications) Fit(ctx context.Context, r executor.Resource) error {
	_, err := x.fit(ctx, r)
	return err
}

// fit finds the agent and checks the resource as far as possible without running it.
func (x *Applications) fit(ctx context.Context, r executor.Resource) (*agent, error) {
	if r.App == nil {
		return nil, errMissing
	}
	a, err := x.from.find(ctx, r)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", subject(r), err)
	}
	if err := refusePromotable(a.name, a.meta, r.App.Params); err != nil {
		return nil, fmt.Errorf("%s: %w", subject(r), err)
	}
	if err := a.meta.Check(r.App.Params); err != nil {
		return nil, fmt.Errorf("%s (%s): %w", subject(r), a.name, err)
	}
	return a, nil
}

// lock waits for exclusive access to the resource.
func (x *Applications) lock(ctx context.Context, r executor.Resource) (release func(), err error) {
	s := executor.ScopeOf(r)
	x.mu.Lock()
	slot := x.busy[s]
	if slot == nil {
		slot = make(chan struct{}, 1)
		x.busy[s] = slot
	}
	x.mu.Unlock()
	select {
	case slot <- struct{}{}:
		return func() { <-slot }, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("another action on application %s is still running: %w", r.Name, context.Cause(ctx))
	}
}

// A call is one action of an agent.
type call struct {
	action     string
	depth      int
	watching   bool // a recurring monitor, not a probe
	keep       bool
	unrecorded bool
	looks      bool // it may run the application's own test, which may write
	restarting bool // a stop that a start follows on this node
}

// act runs one action. An error means that the agent has no such action.
func (x *Applications) act(ctx context.Context, r executor.Resource, a *agent, c call) (executor.Outcome, error) {
	cmd, err := x.command(ctx, r, a, c)
	if err != nil {
		return executor.Outcome{}, err
	}
	return x.run.Run(ctx, cmd), nil
}

func (x *Applications) command(ctx context.Context, r executor.Resource, a *agent, c call) (executor.Command, error) {
	path, args, ok := a.command(c.action)
	if !ok {
		return executor.Command{}, fmt.Errorf("application %s: %s has no action %s", r.Name, a.name, c.action)
	}
	limit := x.limit(ctx, r, a, c.action, c.depth)
	return executor.Command{Scope: executor.ScopeOf(r), Op: c.action, Path: path, Args: args,
		Env: x.environment(r, a, c, limit), Timeout: limit, Keep: c.keep, Unrecorded: c.unrecorded, Looks: c.looks, Redact: r.App.Secrets()}, nil
}

// environment returns the variables of the resource agent API, plus those that scripts get.
func (x *Applications) environment(r executor.Resource, a *agent, c call, limit time.Duration) []string {
	interval := time.Duration(0)
	if c.watching {
		interval = watchInterval
	}
	ms := func(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }
	env := append(script.Environment(x.run.Node(), r),
		"OCF_RA_VERSION_MAJOR=1", "OCF_RA_VERSION_MINOR=1",
		"OCF_RESOURCE_INSTANCE="+r.Name, "OCF_RESOURCE_TYPE="+a.name.Type, "OCF_RESOURCE_PROVIDER="+a.name.Provider,
		"OCF_CHECK_LEVEL="+strconv.Itoa(c.depth),
		"OCF_RESKEY_CRM_meta_name="+c.action, "OCF_RESKEY_CRM_meta_timeout="+ms(limit), "OCF_RESKEY_CRM_meta_interval="+ms(interval),
		"OCF_RESKEY_CRM_meta_on_node="+x.run.Node())
	if c.restarting {
		env = append(env, "HOLDFAST_RESTART=yes")
	}
	for _, k := range slices.Sorted(maps.Keys(r.App.Params)) {
		env = append(env, "OCF_RESKEY_"+k+"="+r.App.Params[k])
	}
	return slices.Concat(env, executor.AgentEnvironment(), a.env)
}

// limit returns the timeout for one action: the definition's, else the agent's, else DefaultTimeout.
func (x *Applications) limit(ctx context.Context, r executor.Resource, a *agent, action string, depth int) time.Duration {
	switch {
	case action == "start" && r.App.StartTimeout > 0:
		return r.App.StartTimeout
	case action == "stop" && r.App.StopTimeout > 0:
		return r.App.StopTimeout
	}
	own := cmp.Or(min(a.meta.Timeout(action, depth), maxTimeout), DefaultTimeout)
	if action == "monitor" {
		return executor.MonitorTimeout(ctx, r, own)
	}
	return own
}

// Limit returns the total time that an operation may take, across all its agent calls.
func (x *Applications) Limit(ctx context.Context, r executor.Resource, op string) time.Duration {
	if r.App == nil {
		return 0
	}
	a, err := x.from.find(ctx, r)
	if err != nil {
		return 0
	}
	look := x.limit(ctx, r, a, "monitor", 0)
	switch op {
	case executor.OpStart: // a partly running application is stopped first
		return x.limit(ctx, r, a, "start", 0) + x.limit(ctx, r, a, "stop", 0) + 3*look
	case executor.OpStop:
		return x.limit(ctx, r, a, "stop", 0) + 2*look
	}
	for _, m := range a.meta.Actions { // a thorough check may have a longer timeout
		if m.Name == "monitor" {
			look = max(look, x.limit(ctx, r, a, "monitor", m.Depth))
		}
	}
	return look
}

// Probe asks the agent's monitor.
func (x *Applications) Probe(ctx context.Context, r executor.Resource) executor.Result {
	return x.probe(ctx, r, call{action: "monitor", unrecorded: true})
}

// Monitor calls the agent's monitor as a recurring check, at the given depth.
func (x *Applications) Monitor(ctx context.Context, r executor.Resource, depth int) executor.Result {
	return x.probe(ctx, r, call{action: "monitor", depth: depth, watching: true, unrecorded: true})
}

func (x *Applications) probe(ctx context.Context, r executor.Resource, c call) executor.Result {
	if r.App == nil {
		return unknown(errMissing)
	}
	release, err := x.lock(ctx, r)
	if err != nil {
		return unknown(err)
	}
	defer release()
	if err := x.checkIdle(r); err != nil {
		return unknown(err)
	}
	rec, err := x.records.Load(r)
	if err != nil {
		return unknown(err)
	}
	return x.monitor(ctx, r, rec, c)
}

// checkIdle returns an error if an action of this or an earlier daemon is still running on the resource. Nothing may be
// done with it, or reported about it, until then.
func (x *Applications) checkIdle(r executor.Resource) error {
	s := executor.ScopeOf(r)
	if err := x.run.Blocked(s); err != nil {
		return err
	}
	if at := x.run.Unfinished(s); len(at) > 0 {
		return fmt.Errorf("%s of application %s is still running", at[0].Op, r.Name)
	}
	return nil
}

// monitor calls the agent's monitor and interprets its answer.
func (x *Applications) monitor(ctx context.Context, r executor.Resource, rec executor.AppRecord, c call) executor.Result {
	res := x.monitorOrOther(ctx, r, rec, c)
	if errors.Is(res.Err, errOther) {
		res.Err = nil
	}
	return res
}

// monitorOrOther is like monitor, but returns errOther if the agent sees another application.
func (x *Applications) monitorOrOther(ctx context.Context, r executor.Resource, rec executor.AppRecord, c call) executor.Result {
	alive, err := x.run.Alive(executor.ScopeOf(r))
	if err != nil {
		return unknown(fmt.Errorf("find the processes of application %s: %w", r.Name, err))
	}
	a, err := x.from.find(ctx, r)
	if err != nil {
		if errors.Is(err, errNotInstalled) && !alive && rec.State == "" {
			return executor.Result{Status: executor.Stopped, Detail: fmt.Sprintf("application %s: %v; it was not started on this node since the last boot, and no process "+
				"of it is running", r.Name, err)}
		}
		return unknown(fmt.Errorf("application %s: %w", r.Name, err))
	}
	o, err := x.act(ctx, r, a, c)
	if err != nil {
		return unknown(err)
	}
	res := resultOf(r.Name, a.name.String(), rec, alive, o)
	if res.Status != executor.Running && res.Status != executor.Degraded || rec.State != "" || alive {
		return res
	}
	if other := x.records.Same(r, instanceOf(r.App)); other != "" {
		err := fmt.Errorf("%w: %s has the same agent and parameters and is started, so the agent reports that one", errOther, other)
		return executor.Result{Status: executor.Stopped, Detail: fmt.Sprintf("application %s does not run: %v", r.Name, err), Err: err}
	}
	return res
}

// errOther means that the agent's monitor reports on another application.
var errOther = errors.New("its agent cannot distinguish it from another application")

// instanceOf returns the properties, other than the name, by which an agent can tell two applications apart.
func instanceOf(a *cluster.ApplicationController) string {
	h := fnv.New64a()
	fmt.Fprintf(h, "%q", a.Agent)
	for _, k := range slices.Sorted(maps.Keys(a.Params)) {
		fmt.Fprintf(h, " %q=%q", k, a.Params[k])
	}
	return fmt.Sprintf("%016x", h.Sum64())
}

func (x *Applications) save(r executor.Resource, rec executor.AppRecord) error {
	rec.Instance = instanceOf(r.App)
	return x.records.Save(r, rec)
}

// resultOf maps a monitor's outcome to a result. An agent may be unable to check because it, its program or its
// configuration is missing; they may be on a file system of the group that is mounted elsewhere. As in Pacemaker's
// probes, the application then counts as stopped if it has no live process, and either was not started here in this
// boot or has since been stopped successfully.
func resultOf(name, agent string, rec executor.AppRecord, alive bool, o executor.Outcome) executor.Result {
	say := func(s executor.Status, format string, args ...any) executor.Result {
		return executor.Result{Status: s, Detail: fmt.Sprintf("application %s (%s) ", name, agent) + fmt.Sprintf(format, args...)}
	}
	why := explain("monitor", o)
	if !o.Executed || o.Exit < 0 || errors.Is(o.Err, executor.ErrTimeout) {
		return unknown(fmt.Errorf("the state of application %s (%s) is unknown: %w", name, agent, why))
	}
	switch o.Exit {
	case exitSuccess:
		return say(executor.Running, "is running, as its agent's monitor reports")
	case exitDegraded:
		return say(executor.Running, "is running, but its agent reports that it is likely to fail: %q", o.LastLine())
	case exitNotRunning:
		if alive {
			return say(executor.Degraded, "is not running, as its agent's monitor reports, but some of its processes are")
		}
		return say(executor.Stopped, "is not running, as its agent's monitor reports")
	case exitGeneric:
		return say(executor.Degraded, "has failed: %v", why)
	case exitPromoted, exitFailedPromoted, exitDegradedPromoted:
		return say(executor.Degraded, "was promoted outside Holdfast, which runs it unpromoted: %v", why)
	case exitInstalled, exitConfigured:
		if rec.State == "" && !alive {
			return say(executor.Stopped, "is not running: %v; it was not started on this node since the last boot or its last stop, and no process of it is running", why)
		}
	}
	return unknown(fmt.Errorf("the state of application %s (%s) is unknown: %w", name, agent, why))
}

// Start starts the application, unless its monitor says that it is running. A partly running application is stopped
// first. After the start, the monitor must report it as running.
func (x *Applications) Start(ctx context.Context, r executor.Resource) executor.Result {
	if r.App == nil {
		return unknown(errMissing)
	}
	release, err := x.lock(ctx, r)
	if err != nil {
		return unknown(err)
	}
	defer release()
	if err := x.checkIdle(r); err != nil {
		return unknown(fmt.Errorf("application %s was not started: %w", r.Name, err))
	}
	rec, err := x.records.Load(r)
	if err != nil {
		return unknown(err)
	}
	before := x.monitorOrOther(ctx, r, rec, call{action: "monitor", unrecorded: true})
	if errors.Is(before.Err, errOther) { // its agent would find the other application running, and start nothing
		return before
	}
	switch before.Status {
	case executor.Running:
		return before
	case executor.Degraded:
		if res := x.stop(ctx, r, rec, true); res.Err != nil {
			return executor.Result{Status: res.Status, Detail: before.Detail + "; " + res.Detail,
				Err: fmt.Errorf("application %s was partly running and could not be stopped before its start: %w", r.Name, res.Err)}
		}
		rec = executor.AppRecord{}
	case executor.Stopped:
	default:
		return before
	}
	a, err := x.fit(ctx, r)
	if err != nil {
		return executor.Result{Status: executor.Stopped, Detail: err.Error(), Err: err} // as the monitor has just said
	}
	return x.start(ctx, r, a, rec, call{action: "start", keep: true})
}

func (x *Applications) start(ctx context.Context, r executor.Resource, a *agent, before executor.AppRecord, c call) executor.Result {
	if err := x.save(r, executor.AppRecord{State: executor.AppStarting}); err != nil {
		return unknown(err)
	}
	o, err := x.act(ctx, r, a, c)
	if err != nil {
		return unknown(errors.Join(err, x.records.Save(r, before)))
	}
	return x.started(ctx, r, a, before, o)
}

// started records the outcome of a start.
func (x *Applications) started(ctx context.Context, r executor.Resource, a *agent, before executor.AppRecord, o executor.Outcome) executor.Result {
	switch {
	case o.Err != nil && !o.Executed: // nothing has changed
		err := errors.Join(fmt.Errorf("start application %s (%s): %w", r.Name, a.name, o.Err), x.records.Save(r, before))
		return unknown(err)
	case o.Err != nil:
		err := errors.Join(fmt.Errorf("start application %s (%s): %w", r.Name, a.name, explain("start", o)), x.save(r, executor.AppRecord{State: executor.AppFailed}))
		return unknown(err)
	}
	seen := x.monitor(ctx, r, executor.AppRecord{State: executor.AppStarted}, call{action: "monitor", watching: true, unrecorded: true})
	if seen.Status != executor.Running {
		err := fmt.Errorf("the start of application %s (%s) ended with 0, but %s", r.Name, a.name, seen.Detail)
		err = errors.Join(err, x.save(r, executor.AppRecord{State: executor.AppFailed}))
		if seen.Status == executor.Stopped {
			seen.Status = executor.Unknown // it counts as stopped only after its stop has run
		}
		return executor.Result{Status: seen.Status, Detail: err.Error(), Err: err}
	}
	if err := x.save(r, executor.AppRecord{State: executor.AppStarted}); err != nil {
		return unknown(err)
	}
	return executor.Result{Status: executor.Running, Detail: fmt.Sprintf("application %s (%s) was started in %s, and its agent's monitor reports that it is running",
		r.Name, a.name, o.Duration.Round(time.Millisecond))}
}

// Stop stops the application, unless it is observed to be stopped and was not started since its last stop. Afterwards
// the monitor must report it as not running, and none of its processes may be alive.
func (x *Applications) Stop(ctx context.Context, r executor.Resource) executor.Result {
	if r.App == nil {
		return unknown(errMissing)
	}
	release, err := x.lock(ctx, r)
	if err != nil {
		return unknown(err)
	}
	defer release()
	if err := x.checkIdle(r); err != nil {
		return unknown(fmt.Errorf("application %s was not stopped: %w", r.Name, err))
	}
	rec, err := x.records.Load(r)
	if err != nil {
		return unknown(err)
	}
	return x.stop(ctx, r, rec, false)
}

// stop runs the agent's stop. Before a restart, it does so even if the monitor reports nothing running.
func (x *Applications) stop(ctx context.Context, r executor.Resource, rec executor.AppRecord, restarting bool) executor.Result {
	look := call{action: "monitor", unrecorded: true}
	if rec.State == "" && !restarting {
		if res := x.monitor(ctx, r, rec, look); res.Status == executor.Stopped {
			return res
		}
	}
	a, err := x.from.find(ctx, r)
	if err != nil {
		return unknown(fmt.Errorf("stop application %s: %w", r.Name, err))
	}
	if restarting {
		ctx = executor.WithHaste(ctx)
	}
	shutdown := x.run.BeginShutdown(ctx, executor.ScopeOf(r))
	o, err := x.act(ctx, r, a, call{action: "stop", restarting: restarting})
	if err != nil {
		return unknown(err)
	}
	// An agent that could not start for lack of a program or a configuration often reports the same error on stop.
	neverStarted := o.Executed && (o.Exit == exitInstalled || o.Exit == exitConfigured) && rec.State != executor.AppStarted
	if o.Err != nil && !neverStarted {
		err := fmt.Errorf("stop application %s (%s): %w", r.Name, a.name, explain("stop", o))
		overdue := errors.Is(o.Err, executor.ErrTimeout) && !errors.Is(o.Err, executor.ErrStuck) && ctx.Err() == nil
		if overdue { // the monitor says whether that has ended the application
			err = errors.Join(err, x.run.EndScope(context.WithoutCancel(ctx), executor.ScopeOf(r), 0, 0))
		}
		res := x.monitor(context.WithoutCancel(ctx), r, executor.AppRecord{State: executor.AppStarted}, look)
		if res.Status != executor.Stopped || !o.Executed || ctx.Err() != nil || errors.Is(o.Err, executor.ErrStuck) {
			if res.Status == executor.Stopped { // an interrupted action may still change something
				res.Status = executor.Unknown
			}
			if overdue {
				err = fmt.Errorf("%w: %w", executor.ErrUnstoppable, err)
			}
			return executor.Result{Status: res.Status, Detail: err.Error() + "; " + res.Detail, Err: err}
		}
		// The monitor is certain and no process is left, so either there was nothing to stop or the stop worked.
		x.log.Warn("the stop failed, but nothing of the application is running any more", "application", r.Name, "group", r.Group, "cause", err.Error())
		if err := x.records.Save(r, executor.AppRecord{}); err != nil {
			return unknown(err)
		}
		return executor.Result{Status: executor.Stopped, Detail: fmt.Sprintf("%s; but %v", res.Detail, err)}
	}
	left, err := shutdown.Await(ctx, x.limit(ctx, r, a, "stop", 0)-o.Duration)
	if len(left) > 0 {
		x.log.Warn("killing the processes that remain after the stop", "application", r.Name, "group", r.Group, "processes", fmt.Sprint(left))
	}
	if err == nil {
		err = x.run.EndScope(context.WithoutCancel(ctx), executor.ScopeOf(r), 0, 0)
	}
	if err != nil {
		return unknown(fmt.Errorf("the stop of application %s ended with 0, but %w", r.Name, err))
	}
	// The stop has succeeded, so trust an agent that no longer sees anything.
	res := x.monitor(context.WithoutCancel(ctx), r, executor.AppRecord{}, look)
	if res.Status != executor.Stopped {
		res.Err = fmt.Errorf("the stop of application %s (%s) ended with 0, but %s", r.Name, a.name, res.Detail)
		return res
	}
	if err := x.records.Save(r, executor.AppRecord{}); err != nil {
		return unknown(err)
	}
	if neverStarted {
		return res
	}
	res.Detail = fmt.Sprintf("application %s (%s) was stopped in %s, and its agent's monitor reports that it is not running", r.Name, a.name,
		o.Duration.Round(time.Millisecond))
	return res
}

// Cleanup stops the application before it is started again on the same node. The administrator's method, if there is one, runs
// before the agent's stop.
func (x *Applications) Cleanup(ctx context.Context, r executor.Resource, method string) error {
	if method != "" {
		o := x.run.Run(ctx, executor.Command{Scope: executor.ScopeOf(r), Op: "cleanup", Path: method, Env: script.Environment(x.run.Node(), r),
			Timeout: x.Limit(ctx, r, executor.OpStop)})
		if o.Err != nil { // the stop shows whether this mattered
			x.log.Warn("the cleanup of a failed application failed", "application", r.Name, "cause", o.Err.Error())
		}
	}
	release, err := x.lock(ctx, r)
	if err != nil {
		return err
	}
	defer release()
	if err := x.checkIdle(r); err != nil {
		return err
	}
	rec, err := x.records.Load(r)
	if err != nil {
		return err
	}
	return x.stop(ctx, r, rec, true).Err
}

// Restart starts the application again on this node after Cleanup, by its agent or the method given instead.
func (x *Applications) Restart(ctx context.Context, r executor.Resource, method string) error {
	if method == "" {
		return x.Start(ctx, r).Err
	}
	release, err := x.lock(ctx, r)
	if err != nil {
		return err
	}
	defer release()
	a, err := x.fit(ctx, r)
	if err != nil {
		return err
	}
	by := *a
	by.command = func(string) (string, []string, bool) { return method, nil, true }
	if err := x.save(r, executor.AppRecord{State: executor.AppStarting}); err != nil {
		return err
	}
	o, err := x.act(ctx, r, &by, call{action: "start", keep: true})
	if err != nil {
		return err
	}
	return x.started(ctx, r, a, executor.AppRecord{}, o).Err
}

// Reload runs the agent's reload action. Its reload-agent action is about the agent's own parameters, and is not used.
func (x *Applications) Reload(ctx context.Context, r executor.Resource) error {
	release, err := x.lock(ctx, r)
	if err != nil {
		return err
	}
	defer release()
	a, err := x.fit(ctx, r)
	if err != nil {
		return err
	} else if !a.meta.Has("reload") {
		return executor.ErrNoReload
	}
	o, err := x.act(ctx, r, a, call{action: "reload", keep: true})
	if err != nil || o.Err == nil {
		return err
	}
	return explain("reload", o)
}

func unknown(err error) executor.Result {
	return executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
}
