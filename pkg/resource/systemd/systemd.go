package systemd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/opens"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// DefaultTimeout applies to an administrator's method, and to a unit whose timeout systemd does not report.
const DefaultTimeout = 100 * time.Second

const (
	askTimeout = 10 * time.Second
	slack      = 5 * time.Second // between checks of a job that has outlasted the unit's own timeout
	dropIn     = "50-holdfast.conf"
)

// The drop-in's text. At machine shutdown, the ordering makes systemd stop the cluster's services first, which then
// stop the unit in the group's order. The ordering must be removed before they do. Otherwise systemd would delay our
// own stop of the unit until cluster services have stopped, while they wait for that stop (job_is_runnable in systemd's
// src/core/job.c). It does not name the daemon's unit, because an order also holds for starts.
const (
	madeText    = "# Made by holdfast while the cluster runs this unit.\n"
	orderText   = madeText + "[Unit]\nBefore=holdfast-shutdown.service\n"
	restartText = "[Service]\nRestart=no\n"
)

// Options configure the executor.
type Options struct {
	Runner    *executor.Runner // required
	Systemctl string           // default: /usr/bin/systemctl or /bin/systemctl
	Runtime   string           // where drop-ins are written; default /run/systemd/system
	Cgroups   string           // where the cgroup hierarchy is mounted; default /sys/fs/cgroup
	Root      string           // where systemd's root directory is seen; default /
	Logger    *slog.Logger
	// Opens, if set, records which files each start opens.
	Opens *opens.Watcher
}

// Units is the executor of systemd units.
type Units struct {
	o      Options
	log    *slog.Logger
	starts *executor.Holdings[opens.Record] // by the unit's name

	mu        sync.Mutex
	gathering *sharedQuery // which has not begun
}

var (
	_ executor.Executor  = (*Units)(nil)
	_ executor.Restarter = (*Units)(nil)
	_ executor.Timed     = (*Units)(nil)
	_ executor.Surveyor  = (*Units)(nil)
)

// New returns the executor of systemd units.
func New(o Options) *Units {
	if o.Systemctl == "" {
		o.Systemctl = "/usr/bin/systemctl"
		if _, err := os.Stat(o.Systemctl); err != nil {
			o.Systemctl = "/bin/systemctl"
		}
	}
	o.Runtime = cmp.Or(o.Runtime, "/run/systemd/system")
	o.Cgroups = cmp.Or(o.Cgroups, "/sys/fs/cgroup")
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	log := o.Logger.With("component", "systemd unit")
	return &Units{o: o, log: log, starts: executor.NewHoldings[opens.Record](o.Runner, "start", log)}
}

// Kind returns executor.KindSystemd.
func (x *Units) Kind() executor.Kind { return executor.KindSystemd }

func (x *Units) systemctl(ctx context.Context, r executor.Resource, op string, limit time.Duration, args ...string) executor.Outcome {
	return x.o.Runner.Run(ctx, x.command(executor.ScopeOf(r), op, limit, args))
}

func (x *Units) command(scope executor.Scope, op string, limit time.Duration, args []string) executor.Command {
	return executor.Command{Scope: scope, Op: op, Path: x.o.Systemctl, Args: append([]string{"--no-pager", "--no-ask-password", op}, args...),
		Timeout: limit, Trusted: true, Unrecorded: op == "show", Env: []string{"SYSTEMD_PAGER="}}
}

// Probe asks systemd. A running unit that is handed over gets the drop-in, as if the cluster had started it.
func (x *Units) Probe(ctx context.Context, r executor.Resource) executor.Result {
	u, err := x.show(ctx, r)
	if err != nil {
		return unknown(fmt.Errorf("application %s: %w", r.Name, err))
	}
	res := x.resultOf(r, u)
	if res.Status == executor.Running && executor.HandedOver(ctx) && !x.taken(u.name) ||
		res.Status != executor.Stopped && x.takenByOlder(u.name) {
		x.keep(ctx, r, u.name)
	}
	return res
}

// keep takes over a unit that runs or is about to. The unit works without that, so a failure is only logged.
func (x *Units) keep(ctx context.Context, r executor.Resource, name string) {
	if err := x.takeOver(ctx, r, name); err != nil {
		err = errors.Join(err, x.dropGuard(ctx, r, name))
		x.log.Warn("systemd may restart a unit by itself", "unit", name, "cause", err.Error())
	}
}

func (x *Units) resultOf(r executor.Resource, u unit) executor.Result {
	say := func(s executor.Status, format string, args ...any) executor.Result {
		return executor.Result{Status: s, Detail: fmt.Sprintf("application %s: unit %s ", r.Name, u.name) + fmt.Sprintf(format, args...)}
	}
	switch u.active {
	case "active", "reloading", "refreshing":
		return say(executor.Running, "is %s (%s)", u.active, u.sub)
	case "inactive", "failed":
		if populated(x.o.Cgroups, u.cgroup) {
			return say(executor.Degraded, "is %s, but some of its processes are running in %s", u.active, u.cgroup)
		}
		switch {
		case u.load == "not-found":
			return say(executor.Stopped, "is not running because systemd does not know it")
		case u.active == "failed":
			return say(executor.Stopped, "is not running because it has failed (%s)", u.result)
		}
		return say(executor.Stopped, "is inactive")
	case "activating", "deactivating", "maintenance":
		return say(executor.Degraded, "is %s (%s)", u.active, u.sub)
	}
	return unknown(fmt.Errorf("application %s: unit %s is in the unknown state %q", r.Name, u.name, u.active))
}

// populated reports whether a cgroup has a live process. A missing cgroup counts as empty, because systemd removes
// empty ones.
func populated(root, cgroup string) bool {
	if cgroup == "" || cgroup == "/" {
		return false
	}
	for _, dir := range cgroupDirs(root, cgroup) {
		text, err := os.ReadFile(filepath.Join(dir, "cgroup.procs"))
		if err == nil && len(strings.TrimSpace(string(text))) > 0 {
			return true
		}
	}
	return false
}

// Start starts the unit unless it is active, and checks the result.
func (x *Units) Start(ctx context.Context, r executor.Resource) executor.Result {
	u, err := x.show(ctx, r)
	if err == nil {
		err = x.o.Runner.Blocked(executor.ScopeOf(r))
	}
	if err != nil {
		return unknown(fmt.Errorf("application %s was not started: %w", r.Name, err))
	}
	if res := x.resultOf(r, u); res.Status == executor.Running {
		x.keep(ctx, r, u.name)
		return res
	}
	if err := x.loaded(r, u); err != nil {
		res := x.resultOf(r, u)
		res.Err, res.Detail = err, err.Error()
		return res
	}
	x.keep(ctx, r, u.name)
	if u.active == "failed" { // otherwise it may hit the start rate limit
		x.systemctl(ctx, r, "reset-failed", askTimeout, u.name)
	}
	limit := x.lengthen(ctx, r, u, executor.OpStart, max(beyond(r.App.StartTimeout), r.LeastStart))
	began, watched, spared := time.Now(), x.watchStart(u), x.spareIfWorking(ctx, r, limit)
	o := x.runJob(ctx, r, "start", r.App.StartTimeout, limit, u.name)
	spared()
	watched()
	if o.Exit > 0 {
		if now, _ := x.show(ctx, r); now.active == "failed" && now.result == "timeout" {
			o.Err = fmt.Errorf("it %w after %v, and systemd ended it", executor.ErrTimeout, o.Duration.Round(time.Second))
		}
	}
	res := x.Probe(context.WithoutCancel(ctx), r)
	switch {
	case o.Err != nil:
		// Whatever its state now, systemd may still have a job for it. Only a stop makes the state certain.
		err := fmt.Errorf("start application %s: %w%s", r.Name, o.Err, cmp.Or(x.journalCause(ctx, r, u.name, began), x.logHint(u)))
		if o.Executed && res.Status == executor.Stopped && o.Exit < 0 {
			res.Status = executor.Unknown
		}
		return executor.Result{Status: res.Status, Detail: err.Error() + "; " + res.Detail, Err: err}
	case res.Status != executor.Running:
		res.Err = fmt.Errorf("application %s: systemctl start ended with 0, but %s", r.Name, res.Detail)
		return res
	}
	res.Detail += fmt.Sprintf(", started in %s", o.Duration.Round(time.Millisecond))
	return res
}

// Stop stops the unit unless it is inactive, and checks the result.
func (x *Units) Stop(ctx context.Context, r executor.Resource) (result executor.Result) {
	u, err := x.show(ctx, r)
	if err == nil {
		err = x.o.Runner.Blocked(executor.ScopeOf(r))
	}
	if err != nil {
		return unknown(fmt.Errorf("application %s was not stopped: %w", r.Name, err))
	}
	if res := x.resultOf(r, u); res.Status == executor.Stopped && u.active != "failed" && !x.taken(u.name) {
		x.restoreLimits(ctx, r, u.name)
		return res
	}
	if err := x.giveBack(ctx, r, u.name); err != nil {
		x.log.Warn("the drop-in of a unit cannot be removed; at a shutdown, its stop may have to wait", "unit", u.name, "cause", err.Error())
	}
	args := []string{u.name}
	if u.queued && u.prerequisite { // at a shutdown its stop waits for the daemon's, which waits for this one
		args = []string{"--job-mode=ignore-dependencies", u.name}
	}
	limit := u.stop
	if u.active != "inactive" && u.active != "failed" {
		limit = x.lengthen(ctx, r, u, executor.OpStop, beyond(r.App.StopTimeout))
	}
	defer func() {
		if result.Status == executor.Stopped {
			x.restoreLimits(context.WithoutCancel(ctx), r, u.name)
		}
	}()
	own := u.main || !u.control && populated(x.o.Cgroups, u.cgroup)
	o := x.runJob(ctx, r, "stop", r.App.StopTimeout, limit, args...)
	res := x.Probe(context.WithoutCancel(ctx), r)
	if res.Status == executor.Degraded && ctx.Err() == nil && x.overdue(ctx, r, o) {
		if own && u.forbidsKill && !executor.InHaste(ctx) {
			res, o.Err = x.outwait(ctx, r, u.name)
		} else {
			res, o.Err = x.kill(context.WithoutCancel(ctx), r, u.name, own, res)
		}
		if o.Err == nil {
			return res
		}
	}
	if res.Status != executor.Stopped && x.takeOver(context.WithoutCancel(ctx), r, u.name) != nil {
		x.log.Warn("systemd may restart the unit, which could not be stopped", "unit", u.name)
	}
	switch {
	case o.Err != nil && !(u.load == "not-found" && res.Status == executor.Stopped):
		err := fmt.Errorf("stop application %s: %w", r.Name, o.Err)
		if res.Status == executor.Stopped {
			res.Status = executor.Unknown
		}
		return executor.Result{Status: res.Status, Detail: err.Error() + "; " + res.Detail, Err: err}
	case res.Status != executor.Stopped:
		res.Err = fmt.Errorf("application %s: systemctl stop ended with 0, but %s", r.Name, res.Detail)
		return res
	}
	res.Detail += fmt.Sprintf(", stopped in %s", o.Duration.Round(time.Millisecond))
	return res
}

func (x *Units) dropInDir(name string) string { return filepath.Join(x.o.Runtime, name+".d") }

func (x *Units) taken(name string) bool {
	_, err := os.Lstat(filepath.Join(x.dropInDir(name), dropIn))
	return err == nil
}

// takenByOlder reports whether the unit has the drop-in of another version.
func (x *Units) takenByOlder(name string) bool {
	text, err := os.ReadFile(filepath.Join(x.dropInDir(name), dropIn))
	return err == nil && !strings.HasPrefix(string(text), orderText)
}

// takeOver keeps systemd from restarting the unit by itself.
func (x *Units) takeOver(ctx context.Context, r executor.Resource, name string) error {
	text := orderText
	if strings.HasSuffix(name, ".service") {
		text += restartText
	}
	path := filepath.Join(x.dropInDir(name), dropIn)
	if old, err := os.ReadFile(path); err == nil && string(old) == text {
		return nil
	}
	if err := x.writeDropIn(name, dropIn, text); err != nil {
		return err
	}
	return x.reloadUnits(ctx, r)
}

func (x *Units) writeDropIn(name, file, text string) error {
	path := filepath.Join(x.dropInDir(name), file)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return fmt.Errorf("create a drop-in: %w", err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil { //nolint:gosec // systemd warns of units that not everybody can read
		return fmt.Errorf("create a drop-in: %w", err)
	}
	return nil
}

// reload makes systemd reread the unit's files, if it has not done so already by forgetting an inactive, unreferenced
// unit. A reload reads all of the machine's units, and is slow. systemd does not notice the first drop-in of a unit
// that runs, so that one is always reloaded.
func (x *Units) reloadUnits(ctx context.Context, r executor.Resource) error {
	if u, err := x.show(ctx, r); err != nil || !u.outdated && u.active != "active" {
		return err
	}
	return x.systemctl(ctx, r, "daemon-reload", askTimeout*3).Err
}

func (x *Units) giveBack(ctx context.Context, r executor.Resource, name string) error {
	if !x.taken(name) {
		return nil
	}
	if err := os.Remove(filepath.Join(x.dropInDir(name), dropIn)); err != nil {
		return fmt.Errorf("remove the drop-in: %w", err)
	}
	_ = os.Remove(x.dropInDir(name)) // succeeds only if no other drop-in is there
	return x.reloadUnits(ctx, r)
}

// Cleanup stops the unit before a restart on the same node. The administrator's method runs first.
func (x *Units) Cleanup(ctx context.Context, r executor.Resource, method string) error {
	if u, waited := x.awaitForeignJob(ctx, r); waited && u.active == "active" && method == "" {
		return nil
	}
	if method != "" {
		if err := x.method(ctx, r, "cleanup", method); err != nil {
			x.log.Warn("the cleanup of a failed application failed", "application", r.Name, "cause", err.Error())
		}
	}
	return x.Stop(executor.WithHaste(ctx), r).Err
}

// Restart starts the unit again after Cleanup. The method, if any, runs first.
func (x *Units) Restart(ctx context.Context, r executor.Resource, method string) error {
	if method != "" {
		if err := x.method(ctx, r, "restart", method); err != nil {
			return err
		}
	}
	return x.Start(ctx, r).Err
}

// Reload has systemd reload the unit.
func (x *Units) Reload(ctx context.Context, r executor.Resource) error {
	u, err := x.show(ctx, r)
	if err != nil {
		return err
	} else if !u.canReload {
		return executor.ErrNoReload
	}
	began := time.Now()
	if o := x.systemctl(ctx, r, "reload", cmp.Or(r.App.StartTimeout, u.start, DefaultTimeout), u.name); o.Err != nil {
		return fmt.Errorf("%w%s", o.Err, cmp.Or(x.journalCause(ctx, r, u.name, began), x.logHint(u)))
	}
	return nil
}

func (x *Units) method(ctx context.Context, r executor.Resource, op, path string) error {
	return x.o.Runner.Run(ctx, executor.Command{Scope: executor.ScopeOf(r), Op: op, Path: path, Timeout: DefaultTimeout,
		Env: []string{"HOLDFAST_GROUP=" + r.Group, "HOLDFAST_NODE=" + x.o.Runner.Node(), "HOLDFAST_RESOURCE=" + r.Name}}).Err
}

func unknown(err error) executor.Result {
	return executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
}
