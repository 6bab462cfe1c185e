package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/model/era"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/unset"
)

// An FSM is the state machine that the log drives. Its methods are called one at a time, in log order.
// None of them may block on anything outside memory.
type FSM interface {
	// Apply applies one committed command. Its return value, which may be a refusal, reaches the proposer as
	// Result.Value.
	Apply(index, term uint64, data []byte) any
	// Snapshot encodes the whole state.
	Snapshot() ([]byte, error)
	// Restore replaces the whole state with one that Snapshot encoded.
	Restore(data []byte) error
}

// Config configures a Node. Fields without a default must be set.
type Config struct {
	ID        string // server id; also the constant logical address under which the votes are counted
	ClusterID string // the cluster's UUID; confirmations for another cluster are ignored
	Dir       string // directory of the stores; created if missing, unless Existing
	MachineID string // the machine's own id, kept in the directory's identity record (see Identity)
	// Existing means that this server has taken part before, so its store must exist. An empty store under the same
	// server id would have forgotten votes and acknowledgements, and could help elect two leaders in one term. If the
	// store is missing, Open creates nothing and fails with ErrNoIdentity.
	Existing bool
	// Bookmark is a file through which the next process with this BootID resumes the state (see resume.go). By default
	// there is none.
	Bookmark, BootID string

	// Dial opens an authenticated stream to the server. Its context has a deadline.
	Dial func(ctx context.Context, serverID string) (net.Conn, error)
	// Listener accepts streams from authenticated members. The Node closes it.
	Listener net.Listener
	// Ask sends a term confirmation to a voter over the peer link and returns the answer. It must return when its
	// context is done.
	Ask func(ctx context.Context, voter string, req ConfirmRequest) (ConfirmReply, error)
	// Costly reports whether each answer from the server costs a read of the repository volume; by default none does. A
	// term is confirmed without such a voter if the others suffice.
	Costly func(serverID string) bool
	// Hosts reports whether a costly server runs on this machine; by default none does. It must not block.
	Hosts func(serverID string) bool
	// HoldsBack reports whether this server should leave elections to the others for the moment; by default it never
	// does. It becomes voting.Yields. It must not block.
	HoldsBack func() bool
	// Detour, if set, returns the Call that replaces the streams to a server for the moment, or nil. It must not block.
	Detour func(serverID string) Call
	// Witness makes this server a witness (see witness.go): it votes and keeps the log, but never delivers a Lead.
	Witness bool
	// IsWitness reports whether a server is known to be a witness; by default none is.
	IsWitness func(serverID string) bool

	// IsHost reports whether this repository voter runs on the server's machine, and that would have noticed a restored
	// volume; by default it does not.
	IsHost func(serverID string) bool

	// Ahead returns the end of the longest log among the members that were ahead of this server at its start, and still
	// answer. Restored reports whether this server's store was found to be older than it should be. Neither may block,
	// and by default they know of nothing.
	Ahead    func() era.Position
	Restored func() bool
	// EraClock returns the time for era.NextAt; by default the wall clock's. It must not block.
	EraClock func() time.Time
	// Continues reports whether a leader's snapshot of the FSM follows from the committed commands; by default it does.
	// OnParted is called once if the leader's log does not (see parted.go).
	Continues func(snapshot []byte) bool
	OnParted  func()

	// RoundTrip returns the measured round trip to a slow server, and 0 for others; by default none is slow. Limits
	// returns the waits that follow the tolerance; by default those of Params. Neither may block.
	RoundTrip func(serverID string) time.Duration
	Limits    func() lease.Limits

	Params lease.Params
	FSM    FSM
	Clock  lease.Clock
	Logger *slog.Logger // default: discards

	// Exit terminates the process when its store has failed or stalled for too long, because such a server must neither
	// lead nor follow. It is called once, in its own goroutine, and must not return. The default writes the reason to
	// standard error and exits with ExitStatus.
	Exit func(reason string)

	// StoreTimeout is how long one store call may take before the process exits. It is meant for the repository voter,
	// which another host can replace, and defaults to 1 s there. A node has no timeout by default; package consensus deals
	// with its stalls.
	StoreTimeout time.Duration
	// BeforeStoreCall is a test hook. It runs in every store call and can block the call to simulate a stalled disk.
	BeforeStoreCall func()
	// CommitTimeout is how long (up to twice this value) a follower that missed a commit notification waits for the
	// next. The default is 1 s. A small value costs CPU constantly.
	CommitTimeout time.Duration
	// SnapshotThreshold is the number of entries after which a snapshot is taken. TrailingLogs is the number of older
	// entries kept after a snapshot. Both default to 2048, and to less on a witness.
	SnapshotThreshold uint64
	TrailingLogs      uint64
	// SnapshotInterval is how often the threshold is checked; default 60 s.
	SnapshotInterval time.Duration

	logs func(raft.LogStore) raft.LogStore // tests: a faulty store below the guard
}

// ExitStatus is the exit status used by the default Exit.
const ExitStatus = 70

// Limits on input from callers, the disk and the network.
const (
	MaxProposal = 4 << 20  // bytes of one command
	MaxSnapshot = 64 << 20 // bytes of one snapshot
)

const (
	transportTimeout = time.Second // per RPC, plus round trips; a pooled connection to a black hole costs this once
	transportPool    = 3           // connections kept per peer: heartbeat, votes, commit notifications
	cachedEntries    = 64          // newest entries kept in memory, for followers that keep up
	keptSnapshots    = 2
)

var (
	// ErrNotLeader means that this server is not the leader, and that nothing was done.
	ErrNotLeader = errors.New("this server is not the leader")
	// ErrBusy means that the leader did not accept the request in time, and that nothing was done.
	ErrBusy = errors.New("the leader did not take the request in time")
	// ErrUnknown means that the outcome is unknown: the proposal may or may not be, or become, part of the log.
	ErrUnknown = errors.New("the outcome is unknown")
	// ErrClosed means that the node was closed.
	ErrClosed = errors.New("the consensus node is closed")
	// ErrLost is the cause with which a Lead's context is cancelled when leadership is lost.
	ErrLost = errors.New("leadership was lost")
	// ErrNoMajority means that no majority of the voters confirmed the term in a round.
	ErrNoMajority = errors.New("no majority of the voters confirmed the term")
	// ErrHasState means that the directory already belongs to a cluster.
	ErrHasState = errors.New("the directory already holds the state of a cluster")
)

// withDefaults validates the configuration and fills in the defaults.
func (c Config) withDefaults() (Config, error) {
	missing := func(what string) error { return fmt.Errorf("open the consensus node: no %s given", what) }
	switch {
	case c.ID == "":
		return c, missing("server id")
	case c.ClusterID == "":
		return c, missing("cluster id")
	case c.Dial == nil || c.Listener == nil || c.Ask == nil:
		return c, missing("way to reach the peers (Dial, Listener, Ask)")
	case c.FSM == nil:
		return c, missing("state machine")
	case c.Clock == nil:
		return c, missing("clock")
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Exit == nil {
		c.Exit = exitProcess
	}
	if c.Costly == nil {
		c.Costly = func(string) bool { return false }
	}
	if c.Hosts == nil {
		c.Hosts = func(string) bool { return false }
	}
	if c.RoundTrip == nil {
		c.RoundTrip = func(string) time.Duration { return 0 }
	}
	if c.Limits == nil {
		c.Limits = c.Params.Limits
	}
	if c.IsWitness == nil {
		c.IsWitness = func(string) bool { return false }
	}
	if c.IsHost == nil {
		c.IsHost = func(string) bool { return false }
	}
	if c.Ahead == nil {
		c.Ahead = func() era.Position { return era.Position{} }
	}
	if c.Restored == nil {
		c.Restored = func() bool { return false }
	}
	if c.EraClock == nil {
		c.EraClock = time.Now
	}
	if c.Continues == nil {
		c.Continues = func([]byte) bool { return true }
	}
	if c.OnParted == nil {
		c.OnParted = func() {}
	}
	if c.Witness { // the log's file is mapped, and a witness must stay small
		unset.Default(&c.SnapshotThreshold, 512)
		unset.Default(&c.TrailingLogs, 256)
		unset.Default(&c.SnapshotInterval, 10*time.Second)
	}
	unset.Default(&c.CommitTimeout, time.Second)
	unset.Default(&c.SnapshotThreshold, 2048)
	unset.Default(&c.TrailingLogs, 2048)
	unset.Default(&c.SnapshotInterval, time.Minute)
	return c, nil
}

func exitProcess(reason string) {
	fmt.Fprintln(os.Stderr, "holdfast: "+reason)
	os.Exit(ExitStatus)
}

// mayLead reports whether the leadership is of any use on the server. The others only pass it on.
func (c Config) mayLead(serverID string) bool { return !c.Costly(serverID) && !c.IsWitness(serverID) }

// place describes the location of the stores for the operator.
func (c Config) place() string {
	if c.Dir == "" {
		return "the repository volume"
	}
	return c.Dir
}

// raftConfig maps the configuration to hashicorp/raft's.
func (c Config) raftConfig(notify chan<- bool) (*raft.Config, error) {
	rc := raft.DefaultConfig()
	rc.LocalID = raft.ServerID(c.ID)
	rc.HeartbeatTimeout = c.Params.RaftHeartbeat
	rc.ElectionTimeout = c.Params.RaftElection
	rc.LeaderLeaseTimeout = c.Params.RaftLease
	rc.CommitTimeout = c.CommitTimeout
	rc.SnapshotThreshold = c.SnapshotThreshold
	rc.SnapshotInterval = c.SnapshotInterval
	rc.TrailingLogs = c.TrailingLogs
	rc.ShutdownOnRemove = false // a removed server stays up to report its removal
	rc.NoLegacyTelemetry = true
	rc.NotifyCh = notify
	rc.Logger = newRaftLogger(c.Logger)
	if err := raft.ValidateConfig(rc); err != nil {
		return nil, fmt.Errorf("open the consensus node: the timings do not fit together: %w", err)
	}
	return rc, nil
}
