package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A Node is one server of the cluster's log.
type Node struct {
	cfg    Config
	log    *slog.Logger
	guard  *guard
	terms  *terms
	gate   *gate // of the repository voter; nil for a node
	disk   *disk
	fsm    *machine
	trans  *transport
	stalls *stallWatch
	beside atomic.Pointer[contact]   // see answerForRaft
	raft   atomic.Pointer[raft.Raft] // nil until Open finishes; the transport may read it before then

	resumed bool
	booted  bool
	backoff *backoff

	bystander *bystander // nil on a node

	endAtOpen   uint64        // the log's last index
	stampAtOpen uint64        // how far the log was known to be committed
	agreed      atomic.Uint64 // a term whose leader has everything that is committed here
	parted      atomic.Bool   // see parted.go
	transfers   failedTransfers
	leftTerm    atomic.Uint64 // one more than the last term that this server has left for a new era

	ctx     context.Context
	cancel  context.CancelCauseFunc
	notify  chan bool
	leads   chan *Lead
	current atomic.Pointer[Lead]

	mu      sync.Mutex
	closed  bool
	wg      sync.WaitGroup // goroutines that end with ctx
	waiting sync.WaitGroup // goroutines that wait for an answer of raft's

	noticesSent, noticesRefused, roundsRun, roundsFailed atomic.Uint64
}

// Open opens the directory's stores and starts the server. A server whose directory holds no state waits until it is
// bootstrapped or a leader adds it. Errors name the file and say what to do.
func Open(cfg Config) (*Node, error) {
	if cfg.Dir == "" {
		return nil, errors.New("open the consensus node: no directory given")
	}
	return open(cfg, nil)
}

// open starts a server on the stores of its directory or, for the repository voter, on those of the volume.
func open(cfg Config, volume VoterStore) (*Node, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	slower := &backoff{}
	cfg.RoundTrip = slower.lengthen(cfg.RoundTrip)
	n := &Node{cfg: cfg, log: cfg.Logger.With("component", "consensus"), notify: make(chan bool), leads: make(chan *Lead), backoff: slower}
	rc, err := cfg.raftConfig(n.notify)
	if err != nil {
		return nil, err
	}
	n.guard = newGuard(cfg)
	n.terms = newTerms(cfg.ID, cfg.ClusterID, cfg.Clock)
	if volume != nil {
		n.gate = &gate{store: volume, guard: n.guard}
		n.disk, err = openVolume(cfg, volume, n.guard, n.terms)
	} else {
		n.disk, err = openDisk(cfg, n.guard, n.terms)
	}
	if err != nil {
		return nil, err
	}
	n.terms.begin(n.disk.unused)
	n.disk.stable.voted, n.disk.stamp = n.terms.voted, n.stamp
	n.stampAtOpen = n.disk.stamped()
	n.endAtOpen, _, _ = n.disk.end() // raft reports a store that cannot be read
	n.fsm = &machine{fsm: cfg.FSM, fail: n.guard.stop, onApply: n.applied, advanced: make(chan struct{}, 1)}
	mark := loadBookmark(cfg)
	n.booted = mark.Index == 0
	committed, all := n.disk.commandsUpTo(mark) // before raft can change the log
	n.trans = newTransport(cfg, n.steady, n.Holds, n.gate)
	n.trans.node = n
	n.trans.leads = n.leadsIn
	if volume == nil {
		n.trans.instead = n.answerForRaft
	}
	if cfg.Witness || volume != nil {
		n.bystander = &bystander{node: n, counted: time.Now()}
	}
	n.stalls = n.newWatch()
	n.ctx, n.cancel = context.WithCancelCause(context.Background())
	n.guard.running.Store(true) // raft's goroutines start before NewRaft returns
	var r *raft.Raft
	err = unpanicked(func() (err error) {
		r, err = raft.NewRaft(rc, n.fsm, n.disk.logs, n.disk.stable, n.disk.snapshots, n.trans)
		return err
	})
	if err != nil {
		n.cancel(err)
		_ = n.trans.Close()
		_ = n.disk.close()
		return nil, fmt.Errorf("start the log in %s: %w", cfg.place(), err)
	}
	n.raft.Store(r)
	n.resumed = n.fsm.resume(committed) && all
	if cfg.Bookmark != "" {
		n.wg.Go(func() { n.keepBookmark(mark) })
	}
	n.trans.start()
	n.standAlone()
	n.wg.Go(n.watchLeadership)
	if volume == nil {
		n.wg.Go(n.bearStalls)
		n.wg.Go(n.keepChecking)
	}
	return n, nil
}

// Bootstrap creates a cluster with this server as its only voter. It fails with ErrHasState if the directory holds any
// state: a wiped server must never create a second cluster.
func (n *Node) Bootstrap() error {
	err := n.raft.Load().BootstrapCluster(raft.Configuration{Servers: []raft.Server{{
		Suffrage: raft.Voter, ID: raft.ServerID(n.cfg.ID), Address: raft.ServerAddress(n.cfg.ID),
	}}}).Error()
	if errors.Is(err, raft.ErrCantBootstrap) {
		return fmt.Errorf("found the cluster: %w (%s)", ErrHasState, n.cfg.Dir)
	}
	if err != nil {
		return fmt.Errorf("found the cluster: %w", err)
	}
	return nil
}

// Close stops the server. A leader should transfer its leadership first (TransferLeadership). Pending proposals fail
// with ErrUnknown.
func (n *Node) Close() error {
	n.mu.Lock()
	if n.closed {
		n.mu.Unlock()
		return nil
	}
	n.closed = true
	n.mu.Unlock()

	n.terms.close(ErrClosed)
	n.cancel(ErrClosed)
	n.settle(time.Second)
	down := n.raft.Load().Shutdown()
	close(n.guard.released)
	n.trans.forget()
	err := down.Error() // waits, and closes the transport too
	close(n.fsm.advanced)
	n.wg.Wait()
	n.guard.running.Store(false)                                // late callers get an empty answer
	if n.parted.Load() && n.disk.records != nil && err == nil { // no other process may touch the volume, so renew it now
		err = n.disk.records.forgetLog()
	}
	if cerr := n.disk.close(); err == nil {
		err = cerr
	}
	if err != nil {
		return fmt.Errorf("close the log in %s: %w", n.cfg.place(), err)
	}
	return nil
}

// settle waits a while for raft to answer pending requests, because raft drops them when it shuts down.
func (n *Node) settle(limit time.Duration) {
	done := make(chan struct{})
	go func() { n.waiting.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(limit):
	}
}

// begin registers a goroutine that will wait for raft. It returns false if the node is closed.
func (n *Node) begin() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		return false
	}
	n.waiting.Add(1)
	return true
}

// spawn runs f in a goroutine that Close waits for.
func (n *Node) spawn(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.closed {
		n.wg.Go(f)
	}
}

// leadsIn reports whether this server leads in the term. It returns false while the server is closing, even though
// raft, which sets its state from two goroutines, may claim leadership for ever. Otherwise Close would wait for a
// replication that is waiting for its follower.
func (n *Node) leadsIn(term uint64) bool {
	r := n.raft.Load()
	return r != nil && n.ctx.Err() == nil && r.State() == raft.Leader && r.CurrentTerm() == term
}

// steady reports whether this server is a follower in the term, so that a heartbeat in that term changes nothing.
func (n *Node) steady(term uint64) bool {
	r := n.raft.Load()
	return r != nil && r.State() == raft.Follower && r.CurrentTerm() == term && n.disk.stable.begun.Load() == term
}

// Identity returns the record of the store, in which the caller notes this start (Propose, Accept).
func (n *Node) Identity() *Identity { return n.disk.identity }

// EndAtOpen returns the index of the last entry that the store had when it was opened.
func (n *Node) EndAtOpen() uint64 { return n.endAtOpen }

// Confirm is the voter's side of a round of term confirmation.
func (n *Node) Confirm(req ConfirmRequest) ConfirmReply {
	_, stalled := n.Stalled()
	reply := n.terms.confirm(req, stalled)
	if req.Term != 0 && reply.Term != 0 {
		reply.Hosted, reply.Restored = n.cfg.IsHost(req.Leader), n.cfg.Restored()
		takeAsHeartbeat(n, req)
	}
	if req.Probe != nil && reply.Term != 0 {
		reply.Probe = n.stalls.Serve(req.Leader, *req.Probe)
	}
	if n.gate != nil && !n.gate.pass() { // after the answer's content was read
		return ConfirmReply{ServerID: reply.ServerID, ClusterID: reply.ClusterID, Round: reply.Round}
	}
	return reply
}

// Leader returns the leader known to this server ("" if none, or while it is Unanswered) and the current term.
func (n *Node) Leader() (id string, term uint64) {
	if n.parted.Load() { // what this server would tell the leader rests on another history
		return "", n.terms.highest()
	}
	if c := n.missed(); c != nil {
		if time.Since(c.at) > 2*n.cfg.allow(n.cfg.Params.RaftHeartbeat, 1, c.leader) { // as long as raft would still trust it
			return "", c.term
		}
		return c.leader, c.term
	}
	_, leader := n.raft.Load().LeaderWithID()
	if n.Unanswered() {
		leader = ""
	}
	return string(leader), n.raft.Load().CurrentTerm()
}

// LastContact returns how long ago the leader was last heard of; 0 on the leader itself. ok is false if that never
// happened since the start.
func (n *Node) LastContact() (ago time.Duration, ok bool) {
	if c := n.missed(); c != nil {
		return time.Since(c.at), true
	}
	r := n.raft.Load()
	if r.State() == raft.Leader {
		return 0, true
	}
	at := r.LastContact()
	if at.IsZero() {
		return 0, false
	}
	return time.Since(at), true
}

// AppliedIndex returns the index of the last command that the FSM has actually applied. Indexes are the same on every
// server, so this server has reached a leader's index when the result is at least as large.
func (n *Node) AppliedIndex() uint64 { return n.fsm.index.Load() }

// Followers returns this leader's view of its followers. It is empty on other servers.
func (n *Node) Followers() map[string]Follower {
	if n.raft.Load().State() != raft.Leader || n.missed() != nil {
		return nil
	}
	return n.trans.followers()
}

// TakeSnapshot stores the applied state, so that this server has it after a boot even without a leader.
func (n *Node) TakeSnapshot(ctx context.Context) error {
	// Raft refuses until another entry follows a change of the voters, and would log that as an error.
	var last raft.Log
	if n.disk.logs.GetLog(n.raft.Load().AppliedIndex(), &last) == nil && last.Type == raft.LogConfiguration {
		return errors.New("take a snapshot: the voters have just changed")
	}
	_, err := n.await(ctx, func() raft.Future { return n.raft.Load().Snapshot() })
	return err
}

// Stats describes the server for metrics and status.
type Stats struct {
	State            string // Follower, Candidate, Leader or Shutdown
	Term             uint64
	LastIndex        uint64 // of the log
	CommitIndex      uint64
	AppliedIndex     uint64 // like CommitIndex, includes raft's own non-command entries
	SnapshotIndex    uint64
	Voters           int
	Servers          int
	Voter            bool
	StoreCalls       uint64
	SlowestStoreCall time.Duration
	Rounds           uint64 // term confirmation rounds led by this server
	RoundsFailed     uint64
	Notices          uint64 // commit notices sent
	NoticesRefused   uint64 // because the follower lacked the entry; sent again
}

// Stats returns the current statistics.
func (n *Node) Stats() Stats {
	r := n.raft.Load()
	raw := r.Stats()
	number := func(key string) uint64 {
		v, _ := strconv.ParseUint(raw[key], 10, 64) // raft wrote it
		return v
	}
	s := Stats{
		State: raw["state"], Term: number("term"), LastIndex: number("last_log_index"), CommitIndex: number("commit_index"),
		AppliedIndex: number("applied_index"), SnapshotIndex: number("last_snapshot_index"),
		StoreCalls: n.guard.calls.Load(), SlowestStoreCall: time.Duration(n.guard.slowest.Load()),
		Rounds: n.roundsRun.Load(), RoundsFailed: n.roundsFailed.Load(),
		Notices: n.noticesSent.Load(), NoticesRefused: n.noticesRefused.Load(),
	}
	servers := n.Configuration()
	s.Servers = len(servers)
	s.Voters = len(voters(servers))
	s.Voter = slices.Contains(voters(servers), n.cfg.ID)
	return s
}

// now reads the lease clock.
func (n *Node) now() lease.Instant { return n.cfg.Clock.Now() }
