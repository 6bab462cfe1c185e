package daemon

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/check/verify/collect"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/inspect"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
	"github.com/holdfast-ha/holdfast/pkg/daemon/checks/evidence"
	"github.com/holdfast-ha/holdfast/pkg/daemon/checks/readiness"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/conditions"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	base "github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/join"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk/voter"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/daemon/node/accounts"
	"github.com/holdfast-ha/holdfast/pkg/daemon/node/breakglass"
	"github.com/holdfast-ha/holdfast/pkg/daemon/node/diskspace"
	"github.com/holdfast-ha/holdfast/pkg/daemon/node/startup"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/platform/loopback"
	"github.com/holdfast-ha/holdfast/pkg/platform/opens"
	"github.com/holdfast-ha/holdfast/pkg/platform/ping"
	"github.com/holdfast-ha/holdfast/pkg/platform/tcpconn"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/gossip"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// Options configure the daemon. Node and Version are required; the other fields default to the real system and are
// replaced in tests.
type Options struct {
	Node    *config.Node
	Version string
	Logger  *slog.Logger
	Metrics *metrics.Metrics
	// Features are the daemon's functions other than cluster management. Run fails unless they answer all their API
	// calls.
	Features []feature.Feature
	// FlushLog writes Logger's queued records to disk before a reset. It waits for a limited time. It may be nil.
	FlushLog func()
	// FindWorker returns the path of clworker, or why it cannot be run. If it is nil, a verification does not look.
	FindWorker func() (string, error)

	Clock          lease.Clock
	Wall           func() time.Time
	BootID         string // defaults to startup.ReadBootID
	ConnectDeadman func(ctx context.Context, s deadman.Settings) (Deadman, error)
	Executors      executor.Registry
	Replicas       *replica.Door // the cluster of the replicated resources among Executors
	Runner         *executor.Runner
	Network        *peer.Config  // its Dial and Listen are used, if set
	Gossip         gossip.Config // its Transport is used, if set
	Fencer         Fencer
	Disks          readiness.Disks              // defaults to this machine's devices
	ListenLocal    func() (net.Listener, error) // the local API; defaults to a socket in the run directory
	WatchLinks     func(context.Context) (<-chan linux.LinkEvent, error)
	// AskNeighbours probes targets on one interface, SteerRoutes moves routes away from failed interfaces, and
	// KeepSources ensures that outgoing traffic has the intended source address. Each is nil if the system does not
	// support it.
	AskNeighbours func(ctx context.Context, name string, from []netip.Prefix, targets []netip.Addr, wait time.Duration) (bool, error)
	SteerRoutes   func(names []string, detours []linux.Detour) error
	KeepSources   func(networks []linux.SourceNetwork) error
	// Traffic counts the bytes on an interface. It gets its default only if WatchLinks does.
	Traffic func(ctx context.Context, name string) (received, sent uint64, err error)
	// Echo pings a target, and Processes finds processes, for conditions.
	Echo      func(ctx context.Context, target netip.Addr, wait time.Duration) (bool, error)
	Processes conditions.Processes
	// Gateways lists the default gateways by interface. It gets its default only if WatchLinks does.
	Gateways func() map[string][]netip.Addr
	// Connections provides the system's operations on TCP connections. It gets its default only if WatchLinks does.
	Connections tcpconn.System
	// Looker reads what running groups use. If it is nil, a child process does, but only if WatchLinks gets its default.
	Looker       drift.Looker
	ownLooker    bool
	ownAddresses func() []netip.Prefix // nil unless the daemon uses the machine's own network
	// Users is the directory of users that the daemon keeps asking. It gets its default only if WatchLinks does.
	Users *users.Directory
	// Root is the machine's files, in which other cluster managers are found.
	Root fs.FS
	// Inspect collects this node's facts for a verification.
	Inspect func(context.Context, collect.Options) *verify.Facts
	Exit    func(reason string)
	// Abandon ends the process, whose work would outlast the lease of an armed node. It may be nil.
	Abandon func()
	// Busy is told when several groups begin to start or stop at once, and when that is over. It must not wait, and may be nil.
	Busy func(bool)
	// Runnable counts the goroutines of this process that wait for a processor. It may be nil.
	Runnable func() int
	// Armed asks the deadman whether it is armed, before this daemon connects to it. Only Serve needs it.
	Armed func() bool
	// NodeFileRefusal, if set, is why Node holds the previous daemon's settings and not those of the node file.
	NodeFileRefusal error
	// CheckNodeFile reads the administrator's node file as the next start would. It may be nil.
	CheckNodeFile func() error
	// NodeFile is the path of the node file, for the repository voter's process.
	NodeFile     string
	StartVoter   func(context.Context, voter.Options) (voter.Proc, error)
	FormatVolume func(repository.FormatOptions) (repository.UUID, error)
	OpenVolume   func(repository.Options) (*repository.Volume, error)
	Ready        func() // called when the local API is listening
	// KeepOutputs runs the process that limits the size of application output, and returns when the process exits or
	// the context is done. It is nil if there is no such process.
	KeepOutputs func(ctx context.Context, dirs []string) error
	// SystemLog writes a critical message to the system's own error log, if there is one. It may block, and is called
	// outside the loop goroutine.
	SystemLog func(ctx context.Context, text string) error
	// TuneLog adjusts the log's configuration before it is opened; nil keeps the defaults of package consensus. Tests
	// use it to take frequent snapshots.
	TuneLog func(*consensus.Config)
	// DiskFull lets tests fill the disk with the state directory. It may be nil.
	DiskFull func() bool

	instance  string
	salvaging *salvaging // nil unless the state directory is damaged
}

// An Agent is one daemon. Until it belongs to a cluster, it serves only its local API.
type Agent struct {
	accounts         *accounts.Watch
	starts           *groups.Starts
	*join.Membership // founds, joins and leaves a cluster

	opt Options
	log *slog.Logger

	mu     sync.Mutex
	member *member
	host   *inspect.Host // information about this node, with or without a cluster
	forced struct {      // the last forced configuration, for repeated requests
		id    string
		epoch uint64
	}
	version  uint64
	changed  chan struct{} // closed and replaced when member changes
	fatal    chan error
	renewing sync.Mutex // held while one member replaces another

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
	diskspace.CloseLogs(opt.Node, a.log)
	for _, dir := range []string{opt.Node.StateDir, opt.Node.RunDir, opt.Node.LogDir} {
		err := diskspace.CheckDir(dir)
		if dir == opt.Node.StateDir {
			err = damage(err)
		}
		if err != nil && (dir == opt.Node.RunDir || !diskspace.Passing(err)) {
			return nil, err
		}
		if err != nil && dir == opt.Node.LogDir { // Run waits for the other directory
			a.log.Warn("the logs cannot be written", "error", err)
		}
	}
	if opt.BootID == "" {
		id, err := startup.ReadBootID(context.Background(), opt.Node, opt.Clock)
		if err != nil {
			return nil, damage(err)
		}
		opt.BootID = id
	}
	if opt.ConnectDeadman == nil {
		opt.ConnectDeadman = func(ctx context.Context, s deadman.Settings) (Deadman, error) {
			return deadman.Connect(ctx, opt.Node.Deadman.Socket, s)
		}
	}
	if opt.Runner == nil {
		cgroups, origin := "", ""
		if opt.salvaging != nil {
			origin = filepath.Join(opt.salvaging.stateDir, "runner")
		}
		if opt.Node.Witness {
			cgroups = "none"
		}
		r, err := executor.NewRunner(executor.RunnerOptions{Dir: filepath.Join(opt.Node.StateDir, "runner"), OutputDir: diskspace.OutputDir(opt.Node),
			CopyOf: origin, Opens: &opens.Watcher{}, CgroupRoot: cgroups, Node: opt.Node.Name, BootID: opt.BootID, Logger: opt.Logger, TooLong: func(c executor.Command, elapsed time.Duration) {
				if w, ok := a.worker(); ok {
					w.TooLong(c, elapsed)
				}
			}})
		if err != nil {
			return nil, damage(fmt.Errorf("prepare the command runner: %w", err))
		}
		opt.Runner, a.reserve = r, diskspace.Reserve
		if opt.KeepOutputs == nil {
			opt.KeepOutputs = diskspace.OutputKeeper(r)
		}
	}
	if opt.Replicas == nil {
		opt.Replicas = &replica.Door{}
	}
	var sys System
	if opt.Node.Witness {
		withoutSystem(&opt)
	} else {
		sys = systemOf(opt.Node, opt.Runner, opt.Replicas, func() (systemWorker, bool) { return a.worker() }, opt.Logger)
	}
	if opt.Executors == nil {
		opt.Executors = sys.Executors
	}
	if opt.SystemLog == nil {
		opt.SystemLog = sys.ErrorLog
	}
	if opt.Fencer == nil {
		opt.Fencer = fenceagent.New(opt.Runner)
	}
	if opt.ListenLocal == nil {
		opt.ListenLocal = func() (net.Listener, error) {
			return apiserver.ListenLocal(filepath.Join(opt.Node.RunDir, "clstrmgrd.sock"), a.accounts.Access())
		}
	}
	if opt.Node.Loopback {
		opt.Network = &peer.Config{Dial: loopback.Dial, Listen: loopback.Listen}
		opt.Gossip = gossip.Config{Dial: loopback.Dial, Listen: loopback.Listen, ListenPacket: loopback.ListenPacket}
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
		opt.Traffic, opt.ownAddresses = sys.Traffic, evidence.OwnAddresses
		opt.Connections, opt.Gateways, opt.ownLooker = sys.Connections, host.Gateways, opt.Looker == nil && !opt.Node.Witness
		if !opt.Node.Witness { // it starts no programs
			opt.Users = &users.System
		}
	}
	if opt.Echo == nil {
		opt.Echo = ping.Ask
	}
	if opt.Processes == nil {
		opt.Processes = &monitor.Census{}
	}
	if opt.Root == nil {
		opt.Root = os.DirFS("/")
	}
	if opt.Inspect == nil {
		opt.Inspect = collect.Look
	}
	a.opt, a.accounts = opt, accounts.New(opt.Node)
	a.starts = groups.OpenStarts(filepath.Join(opt.Node.RunDir, "started.json"), opt.BootID, a.log)
	a.rememberAccounts()
	a.openMembership()
	a.openHost()
	return a, nil
}

// Run runs the daemon until the context is done or it is unsafe to continue. A clean shutdown stops no group: the next
// agent adopts the groups if it starts before the lease runs out.
func (a *Agent) Run(ctx context.Context) error {
	var beside sync.WaitGroup
	defer beside.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	beside.Go(func() { diskspace.KeepOutputs(ctx, a.opt.Node, a.opt.KeepOutputs, a.log) })
	if err := breakglass.MayStart(a.opt.Node.StateDir, a.opt.BootID, a.log); err != nil {
		return err
	}
	defer a.endMember()
	if err := a.takePart(ctx); err != nil || ctx.Err() != nil {
		return join.AdviseWitness(a.opt.Node, err)
	}
	beside.Go(func() { a.watchAccounts(ctx) })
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

// begin creates and starts the member. again means that the node has taken part before, so its log must exist. found,
// if set, is called once the log is open, to found the cluster.
func (a *Agent) begin(ctx context.Context, id *identity.Identity, again bool, found func(*member) error) error {
	a.auditLog() // the first call opens the file, so keep it off the loop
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
	if m := a.takeMember(); m != nil {
		m.close()
	}
}

// abandonAfter is how long an armed node's daemon waits for its work after the loop has ended.
const abandonAfter = 1500 * time.Millisecond

// endMember is stopMember for the end of the process. Nothing renews the lease meanwhile, so waiting for a slow release
// would reset the node with all its groups. The next daemon takes that work up as after a crash: the log still has the
// group on this node, because only the report of a finished release frees it.
func (a *Agent) endMember() {
	a.renewing.Lock()
	m := a.takeMember()
	a.renewing.Unlock()
	if m == nil {
		return
	}
	closed := make(chan struct{})
	defer close(closed)
	if a.opt.Abandon != nil && m.stop != nil {
		go func() {
			if <-m.loopDone; m.watchdog == nil || !m.watchdog.Armed() {
				return
			}
			select {
			case <-closed:
			case <-time.After(abandonAfter):
				a.opt.Abandon()
			}
		}()
	}
	m.close()
}

func (a *Agent) takeMember() *member {
	a.mu.Lock()
	defer a.mu.Unlock()
	m := a.member
	a.member = nil
	return m
}

func (a *Agent) current() *member {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.member
}

// worker returns the worker for this node's resources, or false if the node belongs to no cluster.
func (a *Agent) worker() (*resources.Worker, bool) {
	if m := a.current(); m != nil {
		return m.worker, true
	}
	return nil, false
}

// fail stops the daemon when continuing would be unsafe or pointless. The deadman keeps running and decides whether to
// reset the node.
func (a *Agent) fail(err error) {
	a.log.Error("the daemon stops", "error", err)
	select {
	case a.fatal <- err:
	default:
	}
}

// NeedsAdministrator reports whether the daemon would fail with err again on every restart: its store is not the one
// that made this server's promises, groups that were started outside the cluster have not been released, or it was
// started as another kind of member than it is.
func NeedsAdministrator(err error) bool {
	return errors.Is(err, consensus.ErrAmnesia) || errors.Is(err, breakglass.ErrHeld) || errors.Is(err, join.ErrOtherKind)
}
