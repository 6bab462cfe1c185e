// Package agent is the daemon: one event loop and the wiring around it. It observes, turns what it sees into facts, lets
// package scheduler decide on the newest committed state, acts on its own node with executors, and reports.
//
// The loop decides nothing by itself that package scheduler, state or lease could decide, and blocks on nothing: commits,
// executors, fence devices and probes run beside it and come back as events. What it promises: it starts nothing without a
// grant that lists it, it keeps the deadman fed only while it makes progress, and it stops what it may no longer hold.
package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/breakglass"
	"github.com/holdfast-ha/holdfast/pkg/agent/diskspace"
	"github.com/holdfast-ha/holdfast/pkg/agent/feature"
	"github.com/holdfast-ha/holdfast/pkg/agent/inspect"
	"github.com/holdfast-ha/holdfast/pkg/agent/joining"
	"github.com/holdfast-ha/holdfast/pkg/agent/machine"
	base "github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/agent/resources"
	"github.com/holdfast-ha/holdfast/pkg/agent/system"
	"github.com/holdfast-ha/holdfast/pkg/agent/voter"
	"github.com/holdfast-ha/holdfast/pkg/config"
	"github.com/holdfast-ha/holdfast/pkg/consensus"
	"github.com/holdfast-ha/holdfast/pkg/deadman"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/executor/fence"
	"github.com/holdfast-ha/holdfast/pkg/executor/linux"
	"github.com/holdfast-ha/holdfast/pkg/gossip"
	"github.com/holdfast-ha/holdfast/pkg/host"
	"github.com/holdfast-ha/holdfast/pkg/identity"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/metrics"
	"github.com/holdfast-ha/holdfast/pkg/peer"
	"github.com/holdfast-ha/holdfast/pkg/repository"
	"github.com/holdfast-ha/holdfast/pkg/server"
	"github.com/holdfast-ha/holdfast/pkg/tcpconn"
	"github.com/holdfast-ha/holdfast/pkg/verify"
	"github.com/holdfast-ha/holdfast/pkg/verify/collect"
)

// Options configure the daemon. Node and Version are needed; the rest has the real world as its default and is replaced by
// tests.
type Options struct {
	Node    *config.Node
	Version string
	Logger  *slog.Logger
	Metrics *metrics.Metrics
	// Features are what the daemon does beside managing the cluster. Run fails unless they answer all their API calls.
	Features []feature.Feature
	// FlushLog brings what Logger has queued to the disk, before a reset. It waits for a limited time. It may be nil.
	FlushLog func()

	Clock          lease.Clock
	BootID         string // empty: what machine.ReadBootID finds
	ConnectDeadman func(ctx context.Context, s deadman.Settings) (Deadman, error)
	Executors      executor.Registry
	Runner         *executor.Runner
	Network        *peer.Config  // Dial and Listen of it are used, if set
	Gossip         gossip.Config // Transport of it is used, if set
	Fencer         Fencer
	ListenLocal    func() (net.Listener, error) // the local door; empty: a socket in the run directory
	WatchLinks     func(context.Context) (<-chan linux.LinkEvent, error)
	// AskNeighbours asks targets on one interface, SteerRoutes leads routes around failed ones, and KeepSources sees to it that
	// what this node sends comes from the address that it should; nil: the system cannot.
	AskNeighbours func(ctx context.Context, name string, from []netip.Prefix, targets []netip.Addr, wait time.Duration) (bool, error)
	SteerRoutes   func(names []string, detours []linux.Detour) error
	KeepSources   func(networks []linux.SourceNetwork) error
	// Gateways lists the default gateways by interface; the default comes with that of WatchLinks.
	Gateways func() map[string][]netip.Addr
	// Connections is what the system can do with TCP connections; the default comes with that of WatchLinks.
	Connections tcpconn.System
	// Inspect looks at this node for a verification.
	Inspect func(context.Context, collect.Options) *verify.Facts
	Exit    func(reason string)
	// NodeFile is the path of the node file, for the repository voter's process.
	NodeFile     string
	StartVoter   func(context.Context, VoterOptions) (VoterProc, error)
	FormatVolume func(repository.FormatOptions) (repository.UUID, error)
	OpenVolume   func(repository.Options) (*repository.Volume, error)
	Ready        func() // called when the local door is open
	// KeepOutputs runs the process that bounds what applications print, and returns when it or the context has ended; nil: there is none.
	KeepOutputs func(ctx context.Context, dirs []string) error
	// SystemLog writes what an operator must not miss into the system's own error log, where it has one. It may block, and is
	// called beside the loop.
	SystemLog func(ctx context.Context, text string) error
	// TuneLog changes how the log is kept, before it is opened; nil: as package consensus has it. Tests take snapshots often with it.
	TuneLog func(*consensus.Config)

	instance string
}

// An Agent is one daemon. It may belong to no cluster yet; then only its local door is open.
type Agent struct {
	*joining.Membership // founds, joins and leaves a cluster

	opt Options
	log *slog.Logger

	mu     sync.Mutex
	member *member
	host   *inspect.Host // what is shown of this node with or without a cluster
	forced struct {      // the last forced configuration, for one that asks again
		id    string
		epoch uint64
	}
	version uint64
	changed chan struct{} // closed and replaced when member changes
	fatal   chan error
	reserve int64 // bytes to set aside in the state directory
}

// New checks the directories and the node's own files. It starts nothing.
func New(opt Options) (*Agent, error) {
	if opt.Logger == nil {
		opt.Logger = slog.New(slog.DiscardHandler)
	}
	if opt.Clock == nil {
		opt.Clock = deadman.BootClock{}
	}
	opt.instance = base.NewID()
	executor.AllowPrograms(opt.Node.Programs)
	a := &Agent{log: opt.Logger.With("component", "agent"), changed: make(chan struct{}), fatal: make(chan error, 4)}
	diskspace.CutOutputs(opt.Node, a.log)
	for _, dir := range []string{opt.Node.StateDir, opt.Node.RunDir, opt.Node.LogDir} {
		err := diskspace.CheckDir(dir)
		if err != nil && (dir == opt.Node.RunDir || !diskspace.Passing(err)) {
			return nil, err
		}
		if err != nil && dir == opt.Node.LogDir { // Run waits for the other
			a.log.Warn("the logs cannot be written", "error", err)
		}
	}
	if opt.BootID == "" {
		id, err := machine.ReadBootID(context.Background(), opt.Node, opt.Clock)
		if err != nil {
			return nil, err
		}
		opt.BootID = id
	}
	if opt.ConnectDeadman == nil {
		opt.ConnectDeadman = func(ctx context.Context, s deadman.Settings) (Deadman, error) {
			return deadman.Connect(ctx, opt.Node.Deadman.Socket, s)
		}
	}
	if opt.Runner == nil {
		r, err := executor.NewRunner(executor.RunnerOptions{Dir: filepath.Join(opt.Node.StateDir, "runner"), OutputDir: diskspace.OutputDir(opt.Node),
			Node: opt.Node.Name, BootID: opt.BootID, Logger: opt.Logger, TooLong: func(c executor.Command, elapsed time.Duration) {
				if w, ok := a.worker(); ok {
					w.TooLong(c, elapsed)
				}
			}})
		if err != nil {
			return nil, fmt.Errorf("prepare the command runner: %w", err)
		}
		opt.Runner, a.reserve = r, diskspace.Reserve
		if opt.KeepOutputs == nil {
			opt.KeepOutputs = diskspace.OutputKeeper(r)
		}
	}
	sys := system.Of(opt.Node, opt.Runner, func() (system.Worker, bool) { return a.worker() }, opt.Logger)
	if opt.Executors == nil {
		opt.Executors = sys.Executors
	}
	if opt.SystemLog == nil {
		opt.SystemLog = sys.ErrorLog
	}
	if opt.Fencer == nil {
		opt.Fencer = fence.New(opt.Runner)
	}
	if opt.ListenLocal == nil {
		opt.ListenLocal = func() (net.Listener, error) {
			return server.ListenLocal(filepath.Join(opt.Node.RunDir, "clstrmgrd.sock"), a.access())
		}
	}
	if opt.StartVoter == nil {
		opt.StartVoter = voter.StartChild(opt.NodeFile)
	}
	if opt.FormatVolume == nil {
		opt.FormatVolume = repository.Format
	}
	if opt.OpenVolume == nil {
		opt.OpenVolume = repository.Open
	}
	if opt.WatchLinks == nil {
		opt.WatchLinks, opt.AskNeighbours, opt.SteerRoutes, opt.KeepSources = sys.WatchLinks, sys.AskNeighbours, sys.SteerRoutes, sys.KeepSources
		opt.Connections, opt.Gateways = sys.Connections, host.Gateways
	}
	if opt.Inspect == nil {
		opt.Inspect = collect.Look
	}
	a.opt = opt
	a.openMembership()
	a.openHost()
	return a, nil
}

// Run runs the daemon until the context ends or something makes going on unsafe. A clean end stops no group: the next agent
// adopts them, if it is back before the lease runs out.
func (a *Agent) Run(ctx context.Context) error {
	var beside sync.WaitGroup
	defer beside.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	beside.Go(func() { diskspace.KeepOutputs(ctx, a.opt.Node, a.opt.KeepOutputs, a.log) })
	if err := breakglass.MayStart(a.opt.Node.StateDir, a.opt.BootID, a.log); err != nil {
		return err
	}
	if err := diskspace.Await(ctx, a.opt.Node.StateDir, a.log); err != nil || ctx.Err() != nil {
		return err
	}
	if err := a.Membership.Start(ctx); err != nil {
		return err
	}
	defer a.stopMember()
	front, err := a.openDoor()
	if err != nil {
		return err
	}
	defer front.Close()
	if a.opt.Ready != nil {
		a.opt.Ready()
	}
	select {
	case <-ctx.Done():
		return nil
	case err := <-a.fatal:
		return err
	}
}

// begin makes the member and starts it. again says that it has taken part before: then its log must be there. found, if set, is run once
// the log is open: it founds the cluster.
func (a *Agent) begin(ctx context.Context, id *identity.Identity, again bool, found func(*member) error) error {
	a.auditLog() // the first call opens the file, and must not be the loop's
	m, err := newMember(a, id, again)
	if err != nil {
		return err
	}
	if found != nil {
		if err := found(m); err != nil {
			m.close()
			return err
		}
	}
	m.start(ctx)
	a.mu.Lock()
	a.member = m
	a.version++
	close(a.changed)
	a.changed = make(chan struct{})
	a.mu.Unlock()
	return nil
}

func (a *Agent) stopMember() {
	a.mu.Lock()
	m := a.member
	a.member = nil
	a.mu.Unlock()
	if m != nil {
		m.close()
	}
}

func (a *Agent) current() *member {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.member
}

// worker works on the resources of this node; not ok: the node belongs to no cluster.
func (a *Agent) worker() (*resources.Worker, bool) {
	if m := a.current(); m != nil {
		return m.worker, true
	}
	return nil, false
}

// fail ends the daemon: going on would be unsafe or pointless. The deadman lives on and decides about the node.
func (a *Agent) fail(err error) {
	a.log.Error("the daemon stops", "error", err)
	select {
	case a.fatal <- err:
	default:
	}
}

// NeedsAdministrator says that the daemon, ended by err, would end in the same way however often it is started: its store is not
// the one that made this server's promises, or groups that were started past the cluster have not been released.
func NeedsAdministrator(err error) bool {
	return errors.Is(err, consensus.ErrAmnesia) || errors.Is(err, breakglass.ErrHeld)
}
