// Package promotable runs PostgreSQL with standbys through the OCF agents pgsql and pgsqlms, as they are published.
//
// The agents start, stop and promote the server, and the primary's monitor decides which standby it waits for. They
// report to Pacemaker's commands, which package standin answers. A negative score for another node takes that node's copy
// out of the current ones before the agent may go on (action.go). Any other score makes it current only after the
// primary has shown that it waits for that node (lead.go).
//
// An action of an agent starts about a hundred processes. So the server is watched through its files and processes, and
// the agent's monitor runs when something has changed.
package promotable

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/executor/ocf"
	"github.com/holdfast-ha/holdfast/pkg/executor/promotable/postgres"
	"github.com/holdfast-ha/holdfast/pkg/executor/promotable/standin"
	"github.com/holdfast-ha/holdfast/pkg/executor/replica"
	"github.com/holdfast-ha/holdfast/pkg/host"
)

// Options configure the executor. Runner and Cluster are required.
type Options struct {
	Runner  *executor.Runner
	Cluster replica.Cluster
	Logger  *slog.Logger
	Root    string // of the agents; default ocf.DefaultRoot
	Clmgr   string // the program that stands in for Pacemaker's commands; by default the one installed with the daemon
}

// Applications is the executor of promotable applications.
type Applications struct {
	o      Options
	log    *slog.Logger
	agents *ocf.Applications
	// records say whether a promotion has begun in this boot, and has not been undone.
	records executor.AppRecords

	mu        sync.Mutex
	instances map[executor.Scope]*instance
	installed bool
}

var (
	_ replica.Replicator = (*Applications)(nil)
	_ replica.Listener   = (*Applications)(nil)
	_ executor.Watcher   = (*Applications)(nil)
	_ executor.Timed     = (*Applications)(nil)
	_ executor.Fitter    = (*Applications)(nil)
)

// New returns the executor.
func New(o Options) *Applications {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return &Applications{o: o, log: o.Logger.With("component", string(executor.KindPromotable)), instances: map[executor.Scope]*instance{},
		agents:  ocf.NewAgents(ocf.AgentOptions{Runner: o.Runner, Root: o.Root, Logger: o.Logger}),
		records: executor.NewAppRecords(o.Runner, "agents", string(executor.KindPromotable)+".")}
}

// Kind is executor.KindPromotable.
func (x *Applications) Kind() executor.Kind { return executor.KindPromotable }

// An instance is what this process remembers of one application.
type instance struct {
	turn   chan struct{} // held while the server is acted on
	banned atomic.Bool   // the agent has failed this standby
	watch  watch
}

// An app is an application during one call.
type app struct {
	*Applications
	*instance
	r   executor.Resource
	dir postgres.Directory
}

func (x *Applications) app(r executor.Resource) app {
	x.mu.Lock()
	defer x.mu.Unlock()
	in := x.instances[executor.ScopeOf(r)]
	if in == nil {
		in = &instance{turn: make(chan struct{}, 1)}
		x.instances[executor.ScopeOf(r)] = in
	}
	return app{x, in, r, postgres.Directory(postgres.DataOf(r.App))}
}

func (a app) view() replica.View { return a.o.Cluster.View(a.r.Group) }

func (a app) isPgsql() bool { return a.r.App.Agent == cluster.AgentPgsql }

func (a app) synchronous() bool { return a.r.App.RepMode() == "sync" }

// server reads the server's configuration, which a new copy or an administrator may have changed since the last call.
func (a app) server() postgres.Server {
	place := postgres.Place{Self: a.view().Self, Nodes: a.view().Nodes, Address: a.r.PrimaryAddress}
	return postgres.Server{Layout: postgres.Find(a.r.App, place), Runner: a.o.Runner, Scope: executor.ScopeOf(a.r)}
}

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

// standins returns the directory of the stand-ins, and fills it on first use.
func (x *Applications) standins() (string, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	dir := filepath.Join(x.o.Runner.Dir(), "standins")
	if x.installed {
		return dir, nil
	}
	clmgr, err := x.clmgr()
	if err != nil {
		return "", err
	}
	if err := standin.Install(dir, clmgr); err != nil {
		return "", fmt.Errorf("link the stand-ins for Pacemaker's commands: %w", err)
	}
	x.installed = true
	return dir, nil
}

func (x *Applications) clmgr() (string, error) {
	if x.o.Clmgr != "" {
		return x.o.Clmgr, nil
	}
	self, err := host.Program()
	if err != nil {
		return "", err
	}
	for _, dir := range []string{filepath.Dir(self), filepath.Join(self, "../../bin"), "/usr/bin"} {
		if _, err := os.Stat(filepath.Join(dir, "clmgr")); err == nil {
			return filepath.Join(dir, "clmgr"), nil
		}
	}
	return "", fmt.Errorf("clmgr, which stands in for Pacemaker's commands, is neither beside %s nor in /usr/bin; install the package holdfast again", self)
}

// Fit checks that the agent is installed and knows the parameters.
func (x *Applications) Fit(ctx context.Context, r executor.Resource) error {
	_, err := x.agents.Command(ctx, r, "start")
	return err
}

// Validate checks the agent, PostgreSQL's programs and the copy method. It does not call the agent's validate-all,
// which fails on a node that has no copy yet, and in pgsql edits the server's configuration.
func (x *Applications) Validate(ctx context.Context, r executor.Resource) error {
	if err := x.Fit(ctx, r); err != nil {
		return err
	}
	a := x.app(r)
	_, err := x.clmgr()
	errs := []error{err, a.server().Check()}
	if a.ownMethod() {
		errs = append(errs, executor.CheckScript(r.App.CopyMethod))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("application %s (%s): %w", r.Name, r.App.Agent, err)
	}
	return nil
}

// Limit returns the time that an operation may take, across all its actions.
func (x *Applications) Limit(ctx context.Context, r executor.Resource, op string) time.Duration {
	actions := map[string][]string{
		executor.OpStart: {"start", "start", "notify", "promote", "notify", "monitor"}, // the first is for a recovery
		executor.OpStop:  {"demote", "monitor"},
		executor.OpProbe: {"monitor", "monitor"},
	}
	var sum time.Duration
	for _, name := range actions[op] {
		c, err := x.app(r).command(ctx, r.App.Params, name)
		if err != nil {
			return 0
		}
		sum += c.Timeout
	}
	return sum
}

// look finds the server's role.
func (a app) look(ctx context.Context) (postgres.Sight, error) {
	s, err := unlessHung(ctx, a.dir.Look)
	if err != nil {
		return s, fmt.Errorf("read %s: %w", a.dir, err)
	}
	return s, nil
}

// unlessHung returns the result of read, or gives up when ctx ends, because the data's disk may hang.
func unlessHung[T any](ctx context.Context, read func() (T, error)) (none T, _ error) {
	var value T
	done := make(chan error, 1)
	go func() {
		var err error
		value, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		return value, err
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}

// Probe calls a primary running and a standby stopped. After a promotion that did not complete, only a server without
// processes is stopped, because a standby may still act on the order.
func (x *Applications) Probe(ctx context.Context, r executor.Resource) executor.Result {
	a := x.app(r)
	if err := x.o.Runner.Blocked(executor.ScopeOf(r)); err != nil {
		return a.unknown(err)
	}
	s, err := a.look(ctx)
	if err != nil {
		return a.unknown(err)
	}
	rec, err := x.records.Load(r)
	if err != nil {
		return a.unknown(err)
	}
	switch {
	case s.Role == postgres.Remains:
		return a.result(executor.Degraded, "has lost its postmaster, but other processes of the primary are left")
	case s.Role != postgres.Down && rec.State == executor.AppStarting:
		return a.result(executor.Degraded, "is running, and its promotion has not completed")
	case s.Role == postgres.Primary:
		return a.result(executor.Running, "is running as the primary")
	case s.Role == postgres.Standby:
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

// Monitor asks the primary one query, and adds the last finding of the agent's monitor. It never waits for that
// monitor, which may be waiting for the cluster's log.
func (x *Applications) Monitor(ctx context.Context, r executor.Resource, _ int) executor.Result {
	a := x.app(r)
	res := x.Probe(ctx, r)
	if res.Status != executor.Running {
		return res
	}
	switch _, err := a.server().Replication(ctx); {
	case ctx.Err() != nil || errors.Is(err, executor.ErrTimeout):
		return a.unknown(err)
	case a.onlyFull(err): // a restart would also end the clients that are being served
		return res
	case err != nil:
		return a.result(executor.Degraded, "has failed: %v", err)
	}
	if fault := a.watch.fault(); errors.Is(fault, standin.ErrUnknown) {
		return a.unknown(fault)
	} else if fault != nil {
		return a.result(executor.Degraded, "has failed: %v", fault)
	}
	return res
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
