// Package inspect asks all nodes of the cluster what they see of themselves: for verifications and the look for drift,
// for the record of attempted writes, for archives of logs and for measurements. It holds no group and decides nothing.
package inspect

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"

	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/fencing"
	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/config"
	"github.com/holdfast-ha/holdfast/pkg/consensus"
	"github.com/holdfast-ha/holdfast/pkg/deadman"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/gossip"
	"github.com/holdfast-ha/holdfast/pkg/identity"
	"github.com/holdfast-ha/holdfast/pkg/logfile"
	"github.com/holdfast-ha/holdfast/pkg/peer"
	"github.com/holdfast-ha/holdfast/pkg/repository"
	"github.com/holdfast-ha/holdfast/pkg/verify"
	"github.com/holdfast-ha/holdfast/pkg/verify/collect"
)

// Calls between nodes.
const (
	rpcInspect  = "inspect"
	rpcRepair   = "repair"
	rpcVerified = "verified"
	rpcAudit    = "audit"
	rpcLogs     = "logs"
)

// A Host is what a node shows of itself whether it belongs to a cluster or not: its logs, and the record of attempted
// writes. The exported fields are set before it is used.
type Host struct {
	Node        *config.Node
	NodeFile    string // the path of the node file; empty: the usual one
	Version     string // of the product
	IdentityDir string
	Log         *slog.Logger
	Metrics     http.Handler
	SystemLog   string // the socket of the system's log; empty: the usual one

	auditMu  sync.Mutex
	audit    *logfile.Queue // opened once, under auditMu
	auditLog *slog.Logger   // writes to audit, and is made with it
	logs     logCollection  // under its own lock
}

// Needs is what an inspection needs of the rest of the daemon.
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
	// Fencer is asked for the power of nodes, and for faults in its devices, if it can tell.
	Fencer fencing.Fencer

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
	// Look returns the context for questions to fence devices. A real fencing cancels it.
	Look(context.Context) (look context.Context, end func())
}

// Watchdog is the daemon's side of the deadman.
type Watchdog interface {
	// Seen returns what the deadman reported last; ok is false if it is not connected.
	Seen() (i deadman.Info, s deadman.Status, warnings []string, ok bool)
}

// Board has the status of the cluster as this node sees it.
type Board interface{ Status() api.Status }

// Daemon answers as it answers clients.
type Daemon interface {
	Status() api.Status
	Health() api.Health
	Events(since uint64, limit int) (api.EventList, error)
}

// Rings runs gossip.
type Rings interface {
	// Gossip returns nil while gossip does not run.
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

// An Inspection asks the nodes of one cluster, and answers for this one.
type Inspection struct {
	*member.Member
	needs Needs
	host  *Host

	verifying sync.Mutex       // one verification at a time is asked for by this node
	verified  api.VerifyReport // the last one of drift, of this leader or the one before; under verifying
	standing  standing
	last      atomic.Pointer[api.LastVerification]
}

// New makes the part of a node that answers the others' questions about it.
func New(own *member.Member, needs Needs) *Inspection {
	m := &Inspection{Member: own, needs: needs, host: needs.Host}
	member.Serve(own, rpcInspect, func(ctx context.Context, _ string, ask inspectRequest) (*verify.Facts, error) {
		return m.inspect(ctx, ask), nil
	})
	member.Serve(own, rpcRepair, m.serveRepair)
	member.Serve(own, rpcVerified, m.takeVerified)
	member.Serve(own, rpcLastVerification, m.lastHere)
	member.Serve(own, rpcLookAgain, func(context.Context, string, struct{}) (struct{}, error) {
		m.standing.asked.Store(true)
		return struct{}{}, nil
	})
	member.Serve(own, rpcAudit, func(_ context.Context, _ string, limit int) ([]api.AuditRecord, error) {
		return m.auditHere(min(max(limit, 1), api.MaxAudit)), nil
	})
	member.Serve(own, rpcLogs, func(ctx context.Context, _ string, r api.LogsRequest) (logsReply, error) {
		part, err := m.host.logsPart(ctx, m, r)
		return logsReply{part, member.APIError(err)}, nil
	})
	return m
}
