package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/ocf"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

// Options configure the executor. Runner and Cluster are required.
type Options struct {
	Runner  *executor.Runner
	Cluster replica.Arbiter
	Disks   executor.DirectoryTester // without it, no disk is tested
	Logger  *slog.Logger
	Root    string // of the agents; default ocf.DefaultRoot
}

// Applications is the executor of promotable applications.
type Applications struct {
	o      Options
	log    *slog.Logger
	agents *ocf.Applications
	// records say whether a promotion has begun in this boot, and has not been undone.
	records  executor.AppRecords
	settings *executor.Holdings[pgserver.Configuration]

	mu        sync.Mutex
	instances map[place]*instance
}

var (
	_ replica.Replicator  = (*Applications)(nil)
	_ replica.Warner      = (*Applications)(nil)
	_ replica.Describer   = (*Applications)(nil)
	_ executor.Watcher    = (*Applications)(nil)
	_ executor.Timed      = (*Applications)(nil)
	_ executor.Fitter     = (*Applications)(nil)
	_ executor.DiskTester = (*Applications)(nil)
	_ executor.Queuer     = (*Applications)(nil)
)

// New returns the executor.
func New(o Options) *Applications {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return &Applications{o: o, log: o.Logger.With("component", string(executor.KindPromotable)), instances: map[place]*instance{},
		agents:   ocf.NewAgents(ocf.AgentOptions{Runner: o.Runner, Root: o.Root, Logger: o.Logger}),
		settings: executor.NewHoldings[pgserver.Configuration](o.Runner, executor.KindPromotable, o.Logger),
		records:  executor.NewAppRecords(o.Runner, "agents", string(executor.KindPromotable)+".")}
}

// Kind is executor.KindPromotable.
func (x *Applications) Kind() executor.Kind { return executor.KindPromotable }

type place struct {
	scope executor.Scope
	dir   pgserver.Directory
}

// An instance is what this process remembers of one application.
type instance struct {
	turn        chan struct{} // held while the server is acted on
	session     *pgserver.Session
	started     atomic.Int64                         // the postmaster that this daemon has started last
	faults      atomic.Int32                         // of monitor_sql, in a row
	profile     atomic.Pointer[pgserver.Profile]     // of the standby
	audited     atomic.Pointer[audited]              // likewise
	clientSetup atomic.Pointer[pgserver.ClientSetup] // of the server in either role
	watch       watch

	looks      syncs.Flights
	lastPlaces atomic.Pointer[pgserver.Places]

	good   atomic.Pointer[pgserver.Configuration] // the last that was read whole
	stored *pgserver.Configuration                // guarded by the lock of its record

	fault, logged atomic.Pointer[pgserver.Panic]

	primaryRisks, standbyRisks findings
	pending                    pendingRisks
}

// An app is an application during one call.
type app struct {
	*Applications
	*instance
	r   executor.Resource
	dir pgserver.Directory
}

func (x *Applications) app(r executor.Resource) app {
	x.mu.Lock()
	defer x.mu.Unlock()
	at := place{executor.ScopeOf(r), pgserver.Directory(pgserver.DataOf(r.App))}
	in := x.instances[at]
	if in == nil {
		in = &instance{turn: make(chan struct{}, 1), session: pgserver.NewSession()}
		x.instances[at] = in
	}
	return app{x, in, r, at.dir}
}

func (a app) view() replica.View { return a.o.Cluster.View(a.r.Group) }

// files is a layout without the configuration, for the files in and beside the data directory.
func (a app) files() pgserver.Layout { return pgserver.Layout{Data: string(a.dir)} }

func (a app) synchronous() bool { return a.r.App.RepMode() == "sync" }

// take waits for the application's turn. It fails while an action of this or an earlier daemon cannot be killed.
func (a app) take(ctx context.Context) (release func(), err error) {
	select {
	case a.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, fmt.Errorf("another action on application %s is still running: %w", a.r.Name, context.Cause(ctx))
	}
	scope := executor.ScopeOf(a.r)
	err = a.o.Runner.Blocked(scope)
	if stuck := a.o.Runner.Unfinished(scope); err == nil && len(stuck) > 0 {
		err = fmt.Errorf("%s of application %s is still running", stuck[0].Op, a.r.Name)
	}
	if err != nil {
		<-a.turn
		return nil, err
	}
	return func() { <-a.turn }, nil
}

// Fit checks that the agent is installed and knows the parameters.
func (x *Applications) Fit(ctx context.Context, r executor.Resource) (err error) {
	defer pgserver.CatchPanic(pgserver.OnPanic(ctx, x.app(r).logPanic), func(e error) { err = e })
	_, err = x.agents.Command(ctx, r, "start")
	return err
}

// Validate checks the agent, PostgreSQL's programs, the copy method, and what a first start would cost.
func (x *Applications) Validate(ctx context.Context, r executor.Resource) (err error) {
	a := x.app(r)
	defer pgserver.CatchPanic(pgserver.OnPanic(ctx, a.logPanic), func(e error) { err = e }) // the definition may only be a proposal
	if err := x.Fit(ctx, r); err != nil {
		return err
	}
	errs := []error{a.server().Check(), a.checkFirstStart()}
	if a.ownMethod() {
		errs = append(errs, executor.CheckScript(r.App.CopyMethod))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("application %s (%s): %w", r.Name, r.App.Agent, err)
	}
	return nil
}

// checkFirstStart keeps the cluster from touching a new group's database if that would cost rows.
func (a app) checkFirstStart() error {
	if !a.view().Copies.IsNew() {
		return nil
	}
	return a.dir.CheckUnlogged()
}

// Reload has the primary read its files again. It keeps the old settings if they have an error, and the audit says so.
func (x *Applications) Reload(ctx context.Context, r executor.Resource) error {
	a := x.app(r)
	s, err := a.sight(ctx)
	if err == nil && s.PID == 0 {
		err = errors.New("its server does not run")
	} else if err == nil {
		a.dir.Signal(s.PID, syscall.SIGHUP)
	}
	return err
}

// Limit returns the time that an operation may take, across all its actions.
func (x *Applications) Limit(ctx context.Context, r executor.Resource, op string) time.Duration {
	ctx, a := x.enter(ctx, r)
	defer pgserver.CatchPanic(ctx, nil)
	actions := map[string][]string{
		executor.OpStart: {"start", "start", "promote", "promote", "monitor"}, // for the recovery, the start, the replay and the promotion
		executor.OpStop:  {"demote", "monitor"},
		executor.OpProbe: {"monitor", "monitor"},
	}
	var sum time.Duration
	for _, name := range actions[op] {
		sum += a.limitOf(ctx, name)
	}
	return sum
}

// limitOf returns the time for one of the agent's actions.
func (a app) limitOf(ctx context.Context, action string) time.Duration {
	const withoutAgent = 2 * time.Minute // its package may be being upgraded
	c, _ := a.agents.Command(ctx, a.r, action)
	return cmp.Or(map[string]time.Duration{"promote": a.r.App.StartTimeout, "demote": a.r.App.StopTimeout}[action], c.Timeout, withoutAgent)
}

// sight finds the server's role.
func (a app) sight(ctx context.Context) (pgserver.Sight, error) {
	s, err := unlessHung(ctx, a.dir.Look)
	if err != nil {
		return s, fmt.Errorf("read %s: %w", a.dir, err)
	}
	return s, nil
}

// unlessHung returns the result of read, or gives up when ctx ends, because the data's disk may hang.
func unlessHung[T any](ctx context.Context, read func() (T, error)) (T, error) {
	return pgserver.AwaitGuarded(ctx, read)
}

// windUp is how long an action may go on after its time, to end the server's processes.
const windUp = 20 * time.Second

// act runs an action, and gives it up if it hangs past its time. It then keeps its turn, so no other action succeeds
// until it has ended.
func (a app) act(ctx context.Context, action func(context.Context) executor.Result) (res executor.Result) {
	defer pgserver.CatchPanic(ctx, func(err error) { res = a.unknown(err) })
	patience, giveUp := context.WithCancelCause(context.WithoutCancel(ctx))
	defer giveUp(nil)
	defer context.AfterFunc(ctx, pgserver.GuardPanic(ctx, func() {
		_ = sleep.For(patience, windUp)
		giveUp(fmt.Errorf("%s does not answer", a.dir))
	}))()
	res, err := unlessHung(patience, func() (executor.Result, error) { return action(ctx), nil })
	if err != nil {
		return a.unknown(err)
	}
	return res
}

// Probe calls a primary running and a standby stopped. After a promotion that did not complete, only a server without
// processes is stopped, because a standby may still act on the order.
func (x *Applications) Probe(ctx context.Context, r executor.Resource) (res executor.Result) {
	ctx, a := x.enter(ctx, r)
	defer pgserver.CatchPanic(ctx, func(err error) { res = a.unknown(err) })
	if err := x.o.Runner.Blocked(executor.ScopeOf(r)); err != nil {
		return a.unknown(err)
	}
	s, err := a.sight(ctx)
	if err != nil {
		return a.unknown(err)
	}
	rec, err := x.records.Load(r)
	if err != nil {
		return a.unknown(err)
	}
	switch {
	case s.Role == pgserver.Remains:
		return a.result(executor.Degraded, "has lost its postmaster, but other processes of the primary are left")
	case s.Role != pgserver.Down && rec.State == executor.AppStarting:
		return a.result(executor.Degraded, "is running, and its promotion has not completed")
	case s.Role == pgserver.Primary:
		return a.result(executor.Running, "is running as the primary")
	case s.Role == pgserver.Standby:
		return a.result(executor.Stopped, "is running as a standby")
	case rec.State != "":
		if alive, err := x.o.Runner.Alive(executor.ScopeOf(r)); err != nil {
			return a.unknown(err)
		} else if alive {
			return a.result(executor.Degraded, "is not running, but some of its processes are")
		}
	}
	return a.result(executor.Stopped, "is not running")
}

func (a app) result(s executor.Status, format string, args ...any) executor.Result {
	return executor.Result{Status: s, Detail: fmt.Sprintf("application %s (%s) ", a.r.Name, a.r.App.Agent) + fmt.Sprintf(format, args...)}
}

func (a app) unknown(err error) executor.Result {
	err = fmt.Errorf("the state of application %s (%s) is unknown: %w", a.r.Name, a.r.App.Agent, err)
	return executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
}

// ownMethod reports whether the administrator's program replaces the shipped copy method.
func (a app) ownMethod() bool { return strings.HasPrefix(a.r.App.CopyMethod, "/") }
