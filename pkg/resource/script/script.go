package script

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// DefaultTimeout applies to a start or stop script without its own timeout.
const DefaultTimeout = 60 * time.Second

// A Look asks the application's monitors once whether it is running. It returns Running, Stopped or Degraded, or
// Unknown if no monitor could tell. The sentence names the monitor, and is empty if there is no monitor.
type Look func(ctx context.Context, r executor.Resource) (executor.Status, string)

// Options configure the executor.
type Options struct {
	Runner *executor.Runner // required
	Look   Look             // nil if there are no monitors
	// Tell puts a sentence about processes that the cluster has not started into the history: that they are
	// adopted, or (killed is true) that they are killed or may have to be. It may be nil.
	Tell func(r executor.Resource, killed bool, sentence string)
	// TellKilled does the same for its own processes that are killed after the stop script. It may be nil.
	TellKilled func(r executor.Resource, sentence string)
	// Serves is asked when a start script has reached its limit. If the application serves, the script is left running.
	// It may be nil.
	Serves func(ctx context.Context, r executor.Resource) bool
	// DiskUsers lists the processes that use the file systems of an application's group. It may be nil.
	DiskUsers func(ctx context.Context, r executor.Resource) []int
	Logger    *slog.Logger
}

// Applications is the executor of applications.
type Applications struct {
	run        *executor.Runner
	look       Look
	serves     func(context.Context, executor.Resource) bool
	diskUsers  func(context.Context, executor.Resource) []int
	tell       func(executor.Resource, bool, string)
	tellKilled func(executor.Resource, string)
	log        *slog.Logger
	// records holds the scripts' last known outcomes, for when processes give no answer.
	records  executor.AppRecords
	launches launches
	// reclaimed holds, by scope, the time when an application was found to have been started by hand.
	reclaimed sync.Map
	// inherited holds, by scope, what tells the runner once of the heirs that an earlier daemon has recorded.
	inherited sync.Map
	// portraits holds, by application, the text of its portrait.
	portraits sync.Map
}

var (
	_ executor.Executor   = (*Applications)(nil)
	_ executor.Restarter  = (*Applications)(nil)
	_ executor.Attributor = (*Applications)(nil)
)

// New returns the executor of applications.
func New(o Options) *Applications {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Look == nil {
		o.Look = func(context.Context, executor.Resource) (executor.Status, string) { return executor.Unknown, "" }
	}
	if o.Tell == nil {
		o.Tell = func(executor.Resource, bool, string) {}
	}
	if o.TellKilled == nil {
		o.TellKilled = func(executor.Resource, string) {}
	}
	return &Applications{run: o.Runner, look: o.Look, tell: o.Tell, tellKilled: o.TellKilled, serves: o.Serves, diskUsers: o.DiskUsers,
		log: o.Logger.With("component", "application"), records: executor.NewAppRecords(o.Runner, "applications", "")}
}

// Kind returns executor.KindApplication.
func (x *Applications) Kind() executor.Kind { return executor.KindApplication }

// Validate checks that both scripts are there and safe to run.
func (x *Applications) Validate(_ context.Context, r executor.Resource) error {
	a := r.App
	if a == nil {
		return errMissing
	}
	var errs []error
	for _, s := range []struct{ what, path string }{{"start script", a.StartScript}, {"stop script", a.StopScript}} {
		if err := executor.CheckScript(s.path); err != nil {
			errs = append(errs, fmt.Errorf("%s of application %s: %w", s.what, a.Name, err))
		}
	}
	errs = append(errs, x.checkWrapped(r))
	switch a.StartupMode {
	case "", "foreground", "background":
	default:
		errs = append(errs, fmt.Errorf("startup mode %q of application %s is unknown; use foreground or background", a.StartupMode, a.Name))
	}
	return errors.Join(errs...)
}

var errMissing = errors.New("internal error: the resource has no application")

// Probe says whether this node's application runs:
//
//   - an action of this or an earlier daemon is at work on it: Unknown;
//   - it was not started in this boot, and no process of it lives: Stopped, and no monitor is asked, unless an operator has handed over
//     what runs here: then it is this node's if a monitor sees it;
//   - its processes live, or those of the same program that somebody has started again by hand: Running, or Degraded when a monitor finds
//     it unwell;
//   - it was started, and none lives: as the monitors say; without one Stopped if the start had left processes, else Running, because
//     nothing says otherwise and Stopped would be a guess;
//   - its start failed, and it was not stopped since: Unknown.
func (x *Applications) Probe(ctx context.Context, r executor.Resource) executor.Result {
	rec, alive, err := x.facts(r)
	if err != nil {
		return unknown(err)
	}
	return x.probeAndAdopt(ctx, r, rec, x.alive(r, rec, alive))
}

// facts returns this node's own knowledge of the application, without asking any monitor. An error means that nothing
// can be reported or done.
func (x *Applications) facts(r executor.Resource) (rec executor.AppRecord, alive bool, err error) {
	if r.App == nil {
		return rec, false, errMissing
	}
	s := executor.ScopeOf(r)
	if err := x.run.Blocked(s); err != nil {
		return rec, false, err
	}
	if at := x.run.Unfinished(s); len(at) > 0 {
		return rec, false, fmt.Errorf("%s of application %s is still running", at[0].Op, r.Name)
	}
	if rec, err = x.records.Load(r); err != nil {
		return rec, false, err
	}
	inherit, _ := x.inherited.LoadOrStore(s, &sync.Once{})
	if once, ok := inherit.(*sync.Once); ok {
		once.Do(func() { x.run.Presume(s, rec.Heirs) })
	}
	if alive, err = x.run.Alive(s); err != nil {
		return rec, false, fmt.Errorf("find the processes of application %s: %w", r.Name, err)
	}
	return rec, alive, nil
}

// probeAndAdopt interprets the facts, consulting the monitors where that is allowed. An application that an operator
// has handed over is recorded as started.
func (x *Applications) probeAndAdopt(ctx context.Context, r executor.Resource, rec executor.AppRecord, alive bool) executor.Result {
	unmarked := rec.State == "" && !alive
	if unmarked && !executor.HandedOverNow(ctx, r) {
		return executor.Result{Status: executor.Stopped,
			Detail: fmt.Sprintf("application %s was not started on this node since the last boot or its last stop, and no process of it is running", r.Name)}
	}
	seen, says := x.look(ctx, r)
	if !unmarked {
		return resultOf(r.Name, rec, alive, seen, says)
	}
	switch {
	case seen == executor.Running || seen == executor.Degraded:
		if err := x.records.Save(r, executor.AppRecord{State: executor.AppStarted}); err != nil {
			return unknown(err)
		}
		return executor.Result{Status: seen, Detail: fmt.Sprintf("application %s was handed over to Holdfast while running: %s", r.Name, says)}
	case seen == executor.Unknown && says != "":
		return unknown(fmt.Errorf("application %s was handed over to Holdfast, but its state is unknown: %s", r.Name, says))
	}
	return executor.Result{Status: executor.Stopped, Detail: fmt.Sprintf("application %s was handed over to Holdfast, but it does not seem to run: %s", r.Name,
		cmp.Or(says, "it has no monitor, and no process of it is running"))}
}

// Attribute determines a process's owner. A process of unknown origin that is younger than the application's start may
// have been started for it by a service manager, or by hand. An older process does not belong to the application. The
// exception is a start script that succeeded without starting anything: it may have found the process already running,
// as a script that calls a service manager does after a boot.
func (x *Applications) Attribute(ctx context.Context, r executor.Resource, pid int, started uint64) executor.Owner {
	if owner := x.run.OwnerOf(executor.ScopeOf(r), pid); owner != executor.Nobody {
		return owner
	}
	rec, err := x.records.Load(r)
	switch {
	case err != nil, rec.State == "" && !executor.HandedOverNow(ctx, r):
		return executor.Other
	case started >= rec.Began:
		return executor.Nobody
	case rec.State == executor.AppStarted && !rec.Processes && r.App.StartupMode != "background":
		return executor.Older
	}
	return executor.Other
}

// Living lists the application's own processes. An application that was restarted by hand is adopted first.
func (x *Applications) Living(r executor.Resource) []int {
	if !x.lives(r) {
		return nil
	}
	pids, _ := x.run.Processes(executor.ScopeOf(r))
	return pids
}

func resultOf(name string, rec executor.AppRecord, alive bool, seen executor.Status, says string) executor.Result {
	say := func(s executor.Status, format string, args ...any) executor.Result {
		return executor.Result{Status: s, Detail: fmt.Sprintf(format, args...)}
	}
	// Only a successful start leaves processes running, so live processes prove success even if the daemon was killed
	// before recording it.
	incomplete := rec.State == executor.AppFailed || rec.State == executor.AppStarting && !alive
	switch {
	case seen == executor.Running:
		return say(executor.Running, "application %s is running: %s", name, says)
	case seen == executor.Degraded:
		return say(executor.Degraded, "application %s: %s", name, says)
	case alive && seen == executor.Stopped:
		return say(executor.Degraded, "processes of application %s are running, but %s", name, says)
	case incomplete:
		return unknown(fmt.Errorf("the start of application %s failed and its stop script has not run since, so that its state is "+
			"unknown", name))
	case alive:
		return say(executor.Running, "processes of application %s are running", name)
	case seen == executor.Stopped:
		return say(executor.Stopped, "application %s is not running: %s", name, says)
	case !rec.Processes:
		return say(executor.Running, "application %s was started successfully, but Holdfast cannot check it because it left no process and has no "+
			"monitor", name)
	}
	return say(executor.Stopped, "no process of application %s is running", name)
}

// Start runs the start script, unless the application is already running on this node. In the foreground, the script's
// exit decides, unless the application serves when the script reaches its limit. In the background, the application
// counts as started once the script has been executed.
func (x *Applications) Start(ctx context.Context, r executor.Resource) executor.Result {
	rec, alive, err := x.facts(r)
	if err != nil {
		return unknown(fmt.Errorf("application %s was not started: %w", r.Name, err))
	}
	alive = x.alive(r, rec, alive)
	switch {
	case rec.State == executor.AppFailed && alive: // the live processes belong to a failed start
		if err := x.run.EndScope(ctx, executor.ScopeOf(r), 0, 0); err != nil {
			return unknown(err)
		}
	case alive: // a monitor may need time after a start; live processes suffice here
		return executor.Result{Status: executor.Running, Detail: fmt.Sprintf("processes of application %s are running", r.Name)}
	case rec.State != executor.AppFailed:
		if res := x.probeAndAdopt(ctx, r, rec, alive); res.Status == executor.Running {
			return res
		}
	}
	return x.startScript(ctx, r)
}

// startScript runs the start script and records its outcome.
func (x *Applications) startScript(ctx context.Context, r executor.Resource) executor.Result {
	if r.App.Detached {
		return x.startDetached(ctx, r)
	}
	before, err := x.records.Load(r)
	if err == nil {
		err = x.endTrials(ctx, r)
	}
	if err != nil {
		return unknown(err)
	}
	began := executor.Ticks()
	if err := x.records.Save(r, executor.AppRecord{State: executor.AppStarting, Began: began}); err != nil {
		return unknown(err)
	}
	a, s := r.App, executor.ScopeOf(r)
	x.reclaimed.Delete(s)
	x.run.NoteStart(s)
	out := x.run.Run(ctx, executor.Command{Scope: s, Op: "start", Path: a.StartScript, Args: a.StartArgs, Redact: a.Secrets(),
		Env: append(Environment(x.run.Node(), r), x.run.Trace(s)...), Timeout: timeoutOr(a.StartTimeout), Keep: true, Background: a.StartupMode == "background",
		Spare: func() bool { return x.serves != nil && x.serves(ctx, r) }})
	switch {
	case out.Err != nil && !out.Executed: // nothing has changed
		err := errors.Join(fmt.Errorf("start application %s: %w", r.Name, out.Err), x.records.Save(r, before))
		return executor.Result{Status: x.Probe(ctx, r).Status, Detail: err.Error(), Err: err}
	case out.Err != nil:
		return x.startFailed(ctx, r, began, out)
	}
	alive, err := x.run.Alive(s)
	if err == nil {
		rec := executor.AppRecord{State: executor.AppStarted, Processes: alive && a.StartupMode != "background", Began: began,
			Ended: executor.Ticks() + handOver, Programs: x.run.Programs(s, a.StartScript), Heirs: x.heirs(ctx, r, began)}
		if a.StartupMode == "background" || out.Spared { // its script may hand over at any time
			rec.Ended = math.MaxInt64
		}
		err = x.records.Save(r, rec)
		x.run.KeepVigil(s, rec.Programs)
	}
	if err != nil {
		return unknown(err)
	}
	if a.StartupMode == "background" || out.Spared {
		return executor.Result{Status: executor.Running,
			Detail: fmt.Sprintf("the start script of application %s runs in the background; Holdfast does not wait for its end", r.Name)}
	}
	return executor.Result{Status: executor.Running,
		Detail: fmt.Sprintf("the start script of application %s ended with 0 after %s", r.Name, out.Duration.Round(time.Millisecond))}
}

// heirs finds the daemons that a start script has presumably left without marks.
func (x *Applications) heirs(ctx context.Context, r executor.Resource, began uint64) []executor.Heir {
	if x.diskUsers == nil || r.App.StartupMode == "background" {
		return nil
	}
	heirs := x.run.Heirs(began, func() []int { return x.diskUsers(ctx, r) })
	x.run.Presume(executor.ScopeOf(r), heirs)
	return heirs
}

func (x *Applications) startFailed(ctx context.Context, r executor.Resource, began uint64, out executor.Outcome) executor.Result {
	err := fmt.Errorf("start application %s: %w", r.Name, out.Err)
	left := x.run.EndScope(context.WithoutCancel(ctx), executor.ScopeOf(r), 0, 0)
	saved := x.records.Save(r, executor.AppRecord{State: executor.AppFailed, Began: began})
	err = errors.Join(err, left, saved)
	return executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
}

// Environment returns the variables for the application's scripts and monitors, including PowerHA's names.
func Environment(node string, r executor.Resource) []string {
	return []string{
		"HOLDFAST_GROUP=" + r.Group, "HOLDFAST_NODE=" + node, "HOLDFAST_RESOURCE=" + r.Name,
		"GROUPNAME=" + r.Group, "LOCALNODENAME=" + node,
	}
}

func timeoutOr(d time.Duration) time.Duration {
	if d <= 0 {
		return DefaultTimeout
	}
	return d
}

func unknown(err error) executor.Result {
	return executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
}

// Cleanup stops the application before a restart on the same node. It runs the stop script, or the method given
// instead, and then kills any remaining processes.
func (x *Applications) Cleanup(ctx context.Context, r executor.Resource, method string) error {
	a := r.App
	c := executor.Command{Scope: executor.ScopeOf(r), Op: "cleanup", Path: a.StopScript, Args: a.StopArgs, Redact: a.Secrets(),
		Env: Environment(x.run.Node(), r), Timeout: timeoutOr(a.StopTimeout)}
	if method != "" {
		c.Path, c.Args = method, nil
	}
	x.lives(r) // what was started by hand ends with the rest, because the script may not find it yet
	out := x.run.Run(ctx, c)
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("clean up application %s: %w", r.Name, context.Cause(ctx))
	}
	// The application has already failed, so its cleanup may fail because there is nothing to do. Its processes must be
	// killed anyway.
	if err := x.end(ctx, r, 0, 0); err != nil {
		return err
	}
	if out.Err != nil {
		x.log.Warn("the cleanup of a failed application failed", "application", r.Name, "cause", out.Err.Error())
	}
	return nil
}

// Restart starts the application again on this node after Cleanup, by its start script or the method given instead. If
// somebody has been quicker, that instance is adopted.
func (x *Applications) Restart(ctx context.Context, r executor.Resource, method string) error {
	if x.lives(r) {
		return nil
	}
	if method != "" {
		app := *r.App
		app.StartScript, app.StartArgs = method, nil
		r.App = &app
	}
	return x.startScript(ctx, r).Err
}
