// Package inspect collects local information from all nodes of the cluster: for verifications and drift checks, the
// audit log, log archives and measurements. It holds no group and decides nothing.
package inspect

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"

	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/check/verify/collect"
	"github.com/holdfast-ha/holdfast/pkg/daemon/failover/fencing"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/gossip"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/logfile"
)

// Calls between nodes.
const (
	rpcInspect  = "inspect"
	rpcRepair   = "repair"
	rpcVerified = "verified"
	rpcAudit    = "audit"
	rpcLogs     = "logs"
)

// A Host serves the data that a node has with or without a cluster: its logs and its audit log. Set the exported fields
// before use.
type Host struct {
	Node        *config.Node
	NodeFile    string // path of the node file; empty for the default
	Version     string // product version
	IdentityDir string
	Log         *slog.Logger
	Metrics     http.Handler
	SystemLog   string // syslog socket; empty for the default

	auditMu  sync.Mutex
	audit    *logfile.Queue // opened once, under auditMu
	auditLog *slog.Logger   // writes to audit, and is created with it
	fresh    freshRecords   // has its own lock
	logs     logCollection  // has its own lock
}

// Needs holds the dependencies of an inspection on the rest of the daemon.
type Needs struct {
	Host      *Host
	Identity  *identity.Identity
	Executors executor.Registry
	Epoch     uint64 // of the cluster
	Run       func(context.Context, executor.Command) executor.Outcome
	// Look collects the facts about this node's system.
	Look func(context.Context, collect.Options) *verify.Facts
	// Dial tries to reach another node.
	Dial       func(ctx context.Context, address string) (net.Conn, error)
	OpenVolume func(repository.Options) (*repository.Volume, error)
	// Fencer is queried for the power state of nodes, and for device faults if it supports that.
	Fencer fencing.Fencer
	// PrivateLines lists the lines of the applications' files that not every user may read. It may be nil.
	PrivateLines func(context.Context) ([]string, error)

	Fencing  Fencing
	Watchdog Watchdog
	Board    Board
	Daemon   Daemon
	Rings    Rings
	Log      Log
	Links    Links
}

// Fencing coordinates the use of fence devices.
type Fencing interface {
	// Look returns the context for queries to fence devices. A real fencing operation cancels it.
	Look(context.Context) (look context.Context, end func())
}

// Watchdog is the daemon's side of the deadman.
type Watchdog interface {
	// Seen returns the deadman's last report. ok is false if the deadman is not connected.
	Seen() (i deadman.Info, s deadman.Status, warnings []string, ok bool)
}

// Board provides the cluster status as this node sees it.
type Board interface{ Status() api.Status }

// Daemon gives the same answers that the daemon gives its clients.
type Daemon interface {
	Status() api.Status
	Health() api.Health
	Events(since uint64, limit int) (api.EventList, error)
}

// Rings runs gossip.
type Rings interface {
	// Gossip returns nil while gossip is not running.
	Gossip() *gossip.Gossip
}

// Log is the replicated log.
type Log interface {
	Leader() (server string, term uint64)
	LastContact() (ago time.Duration, ok bool)
	Stats() consensus.Stats
	Configuration() []consensus.Server
	Followers() map[string]consensus.Follower
}

// Links counts the connections that this node has refused.
type Links interface{ Refused() peer.Refused }

// An Inspection queries the nodes of a cluster, and answers for this node.
type Inspection struct {
	*member.Member
	copied copiedAudit
	needs  Needs
	host   *Host

	verifying sync.Mutex       // this node requests one verification at a time
	verified  api.VerifyReport // last drift report, from this or the previous leader; guarded by verifying
	standing  standing
	last      atomic.Pointer[api.LastVerification]
}

// New creates the component that answers other nodes' queries about this node.
func New(own *member.Member, needs Needs) *Inspection {
	m := &Inspection{Member: own, needs: needs, host: needs.Host}
	member.Serve(own, rpcInspect, func(ctx context.Context, _ string, ask inspectRequest) (*verify.Facts, error) {
		return m.inspect(ctx, ask), nil
	})
	member.Serve(own, rpcRepair, m.serveRepair)
	member.Serve(own, rpcVerified, m.takeVerified)
	member.Serve(own, rpcLastVerification, m.lastHere)
	member.Serve(own, rpcGroupLog, m.groupLogHere)
	member.Serve(own, rpcLookAgain, func(context.Context, string, struct{}) (struct{}, error) {
		m.standing.asked.Store(true)
		return struct{}{}, nil
	})
	member.Serve(own, rpcAudit, func(_ context.Context, _ string, limit int) ([]api.AuditRecord, error) {
		return m.auditHere(min(max(limit, 1), api.MaxAudit)), nil
	})
	member.Serve(own, rpcAuditCopies, m.keepAudit)
	member.Serve(own, rpcLogs, func(ctx context.Context, _ string, r api.LogsRequest) (logsReply, error) {
		part, err := m.host.logsPart(ctx, m, r)
		return logsReply{part, member.APIError(err)}, nil
	})
	return m
}
