package daemon

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	base "github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/platform/opens"
	"github.com/holdfast-ha/holdfast/pkg/platform/tcpconn"
	"github.com/holdfast-ha/holdfast/pkg/resource/aix"
	"github.com/holdfast-ha/holdfast/pkg/resource/drbd"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux"
	"github.com/holdfast-ha/holdfast/pkg/resource/ocf"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
	"github.com/holdfast-ha/holdfast/pkg/resource/script"
	"github.com/holdfast-ha/holdfast/pkg/resource/systemd"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// The code in system*.go gives the daemon access to its machine: the operating system's executors, network interfaces and error
// log.

// A System is this node's operating system. A nil field means that the system lacks that ability.
type System struct {
	Executors executor.Registry
	// WatchLinks reports changes of network interfaces. AskNeighbours probes targets on one of them, SteerRoutes moves
	// routes away from failed ones, and KeepSources ensures that outgoing traffic has the intended source address.
	WatchLinks    func(context.Context) (<-chan linux.LinkEvent, error)
	AskNeighbours func(ctx context.Context, name string, from []netip.Prefix, targets []netip.Addr, wait time.Duration) (bool, error)
	SteerRoutes   func(names []string, detours []linux.Detour) error
	KeepSources   func(networks []linux.SourceNetwork) error
	// Traffic counts the bytes on an interface.
	Traffic func(ctx context.Context, name string) (received, sent uint64, err error)
	// Connections provides the system's operations on TCP connections.
	Connections tcpconn.System
	// ErrorLog writes into the system's own error log.
	ErrorLog func(ctx context.Context, text string) error
}

// A systemWorker is the part of a member that executors need. *resources.Worker implements it.
type systemWorker interface {
	Look(context.Context, executor.Resource) (executor.Status, string)
	MayTakeVolumeGroup(ctx context.Context, r executor.Resource, systemID string) error
	OwnSystemID(id string) error
	ServesAtLimit(context.Context, executor.Resource) bool
	DiskUsers(context.Context, executor.Resource) []int
	TellOfAdopted(r executor.Resource, killed bool, sentence string)
	TellOfKilled(r executor.Resource, sentence string)
}

// systemOf returns the System for this node. It is the only place where executors are registered. They call worker, which
// returns false while the node belongs to no cluster.
func systemOf(node *config.Node, run *executor.Runner, replicas replica.Arbiter, worker func() (w systemWorker, ok bool), log *slog.Logger) System {
	look := func(ctx context.Context, r executor.Resource) (executor.Status, string) {
		if w, ok := worker(); ok {
			return w.Look(ctx, r)
		}
		return executor.Unknown, ""
	}
	scripts := script.Options{Runner: run, Look: look, Logger: log}
	scripts.Serves = func(ctx context.Context, r executor.Resource) bool {
		w, ok := worker()
		return ok && w.ServesAtLimit(ctx, r)
	}
	scripts.DiskUsers = func(ctx context.Context, r executor.Resource) []int {
		if w, ok := worker(); ok {
			return w.DiskUsers(ctx, r)
		}
		return nil
	}
	scripts.Tell = func(r executor.Resource, killed bool, sentence string) {
		if w, ok := worker(); ok {
			w.TellOfAdopted(r, killed, sentence)
		}
	}
	scripts.TellKilled = func(r executor.Resource, sentence string) {
		if w, ok := worker(); ok {
			w.TellOfKilled(r, sentence)
		}
	}
	if node.OnAIX() {
		sys := aix.New(aix.Options{Runner: run, CommandDir: node.CommandDir, SyncPartitions: node.SyncPartitions, Logger: log})
		list := append(sys.Executors(), script.New(scripts),
			absent{executor.KindPromotable}, absent{executor.KindMirroredDisk})
		return System{Executors: executor.NewRegistry(list...), ErrorLog: sys.LogError, WatchLinks: sys.WatchLinks,
			Traffic: sys.Traffic, Connections: aixConnections(sys)}
	}
	return System{Executors: linuxExecutors(run, replicas, scripts, worker, log), WatchLinks: linux.WatchLinks, AskNeighbours: linux.Ask,
		SteerRoutes: linux.NewSteerer(log).Steer, KeepSources: linux.KeepSources, Traffic: linux.Traffic, Connections: tcpconn.Kernel()}
}

// aixConnections returns AIX's operations on TCP connections. It closes none before a planned move; the next node
// resets those that remain.
func aixConnections(sys *aix.System) tcpconn.System {
	return tcpconn.System{SendACKs: tcpconn.SendACKs, List: func(addresses []netip.Addr) ([]tcpconn.Conn, error) {
		all, err := sys.Connections(context.Background()) // the command has its own timeout
		var out []tcpconn.Conn
		for _, c := range all {
			if slices.Contains(addresses, c.Local.Addr()) {
				out = append(out, tcpconn.New(c.Local, c.Remote))
			}
		}
		return out, err
	}}
}

// errorLogTeller returns a function that writes a line to the system's own error log, in another goroutine. write is nil if the
// system has no such log.
func errorLogTeller(own *base.Member, write func(ctx context.Context, text string) error) func(text string) {
	if write == nil {
		return func(string) {}
	}
	return func(text string) {
		own.Go(func(ctx context.Context) {
			ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
			defer cancel()
			var private []string // every user can read AIX's error log
			if d := own.View().Definition; d != nil {
				private = d.PrivateValues()
			}
			if err := write(ctx, "holdfast: "+redact.NewScreen(private).Message(text)); err != nil {
				own.Log().Warn("cannot write to the system's error log", "text", text, "error", err)
			}
		})
	}
}

func linuxExecutors(run *executor.Runner, replicas replica.Arbiter, scripts script.Options, worker func() (systemWorker, bool), log *slog.Logger) executor.Registry {
	mayTake := func(ctx context.Context, r executor.Resource, systemID string) error {
		if w, ok := worker(); ok {
			return w.MayTakeVolumeGroup(ctx, r, systemID)
		}
		return errors.New("this node does not belong to a cluster")
	}
	ownID := func(id string) error {
		if w, ok := worker(); ok {
			return w.OwnSystemID(id)
		}
		return nil
	}
	return executor.NewRegistry(
		linux.NewServiceIP(linux.AddressOptions{Logger: log}),
		linux.NewPersistentIP(linux.AddressOptions{Logger: log}),
		linux.NewVolumeGroup(linux.VolumeGroupOptions{Runner: run, Owner: mayTake, Self: ownID, Logger: log}),
		linux.NewFileSystem(linux.FileSystemOptions{Runner: run, Logger: log}),
		linux.NewAllFileSystems(linux.AllFileSystemsOptions{Runner: run, Logger: log}),
		drbd.New(drbd.Options{Runner: run, Cluster: replicas, Logger: log}),
		linux.NewRawDisk(linux.RawDiskOptions{Runner: run, Logger: log}),
		linux.NewExport(linux.ExportOptions{Runner: run, Logger: log}),
		script.New(scripts),
		ocf.NewAgents(ocf.AgentOptions{Runner: run, Logger: log}),
		ocf.NewTypes(ocf.TypeOptions{Runner: run, Decode: config.DecodeResourceType, Logger: log}),
		postgres.New(postgres.Options{Runner: run, Cluster: replicas, Disks: linux.Directories{Runner: run}, Logger: log}),
		drbd.New(drbd.Options{Runner: run, Cluster: replicas, Logger: log}),
		systemd.New(systemd.Options{Runner: run, Logger: log, Opens: &opens.Watcher{}}),
	)
}
