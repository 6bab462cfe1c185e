package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/core/voting"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// streams builds raft's stream layer from the caller's Dial and Listener. Addresses are server ids and never change:
// raft compares votes by address, so two servers at one address could both be granted a vote in one term.
type streams struct {
	net.Listener
	id    string
	dial  func(ctx context.Context, serverID string) (net.Conn, error)
	allow func(limit time.Duration, trips int, serverID string) time.Duration
	// overdue reports whether the server answers on no connection, but is still expected to.
	overdue func(serverID string) bool

	mu     sync.Mutex
	open   map[*stream]struct{}
	closed bool
}

type logicalAddr string

func (a logicalAddr) Network() string { return "holdfast" }
func (a logicalAddr) String() string  { return string(a) }

// Addr returns the constant logical address of this server.
func (s *streams) Addr() net.Addr { return logicalAddr(s.id) }

func (s *streams) Accept() (net.Conn, error) {
	c, err := s.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return s.track(c, "")
}

var errDial = errors.New("connect to server")

func (s *streams) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), s.allow(timeout, lease.DialTrips, string(address)))
	defer cancel()
	c, err := s.dial(ctx, string(address))
	if err != nil {
		return nil, fmt.Errorf("%w %s: %w", errDial, address, err)
	}
	return s.track(c, string(address))
}

// track remembers the stream, because raft's transport does not close its streams when it is closed.
func (s *streams) track(c net.Conn, to string) (net.Conn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		_ = c.Close()
		return nil, net.ErrClosed
	}
	st := &stream{Conn: c, of: s, to: to}
	s.open[st] = struct{}{}
	return st, nil
}

func (s *streams) Close() error {
	s.mu.Lock()
	s.closed = true
	var open []*stream
	for st := range s.open {
		open = append(open, st)
	}
	s.mu.Unlock()
	for _, st := range open {
		_ = st.Close()
	}
	return s.Listener.Close()
}

type stream struct {
	net.Conn
	of     *streams
	to     string    // the server that was dialled; raft sets no deadlines on the streams that it accepts
	readBy time.Time // the deadline that raft has set; only the reading goroutine uses it
	wakeAt time.Time // the deadline of the connection itself; likewise
}

// later moves one of raft's deadlines, which all come from one fixed timeout. A large message takes several round trips.
func (s *stream) later(t time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	return t.Add(s.of.allow(0, 4, s.to))
}

func (s *stream) SetDeadline(t time.Time) error {
	return errors.Join(s.SetReadDeadline(t), s.SetWriteDeadline(t))
}

func (s *stream) SetReadDeadline(t time.Time) error {
	s.readBy, s.wakeAt = t, t
	return s.Conn.SetReadDeadline(t)
}

func (s *stream) SetWriteDeadline(t time.Time) error { return s.Conn.SetWriteDeadline(s.later(t)) }

// ownPauses is how many pauses of this process one read may outlast.
const ownPauses = 3

// Read decides only at the deadline whether to wait longer, because a delay may have begun since raft set it. A
// deadline that is noticed late has passed during a pause of this process, and the answer may be waiting.
func (s *stream) Read(b []byte) (int, error) {
	for pauses := 0; ; {
		n, err := s.Conn.Read(b)
		if n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
		now := time.Now()
		if s.wakeAt.IsZero() || now.Before(s.wakeAt) { // not this read's deadline: the connection would repeat it at once
			return 0, err
		}
		paused := now.Sub(s.wakeAt) > transportTimeout/4 && pauses < ownPauses
		if paused {
			pauses++
		}
		if paused || s.of.overdue(s.to) {
			s.readBy = now.Add(transportTimeout)
		}
		s.wakeAt = now.Add(transportTimeout / 4)
		if !now.Before(s.later(s.readBy)) || s.Conn.SetReadDeadline(s.wakeAt) != nil {
			return 0, err
		}
	}
}

// A silentListener accepts no connections. It blocks until it is closed.
type silentListener struct {
	net.Listener
	once   sync.Once
	closed chan struct{}
}

func (l *silentListener) Accept() (net.Conn, error) {
	<-l.closed
	return nil, net.ErrClosed
}

func (l *silentListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (s *stream) Close() error {
	s.of.mu.Lock()
	delete(s.of.open, s)
	s.of.mu.Unlock()
	return s.Conn.Close()
}

// transport is raft's network transport with five additions: injecting a message into our own raft (hurry), a narrower
// fast path for heartbeats, commit notices, a record of the followers' answers, and separate connections for
// potentially large messages. Raft uses any free connection for any message, but a heartbeat must neither wait behind
// an entry nor need a new connection because an entry broke the old one.
//
// It embeds the concrete type so that no optional interface is lost; a wrapper that embeds raft.Transport would
// silently turn pre-votes off.
type transport struct {
	*raft.NetworkTransport                        // for small messages
	large                  *raft.NetworkTransport // for entries; it accepts nothing
	snapshots              *raft.NetworkTransport // likewise. They take no detour, so they must outlast lost packets
	rpcs                   chan raft.RPC
	calls                  chan raft.RPC // what has come by a Call
	done                   chan struct{}
	close1                 sync.Once
	wg                     sync.WaitGroup
	clock                  lease.Clock
	// steady reports whether this server is already a follower in that term, so that a heartbeat of that term changes
	// nothing.
	steady func(term uint64) bool
	holds  func() voting.Holds
	gate   *gate // of the repository voter; nil for a node
	// leads reports whether this server is the leader in that term. It is nil until the server is open.
	leads func(term uint64) bool
	// instead, if not nil, may answer a message that raft has not accepted within offerTime, and reports whether it
	// did.
	instead func(raft.RPC) bool
	node    *Node                  // nil in tests of the transport alone
	office  atomic.Pointer[office] // nil unless this server leads
	// heirAsked is when this server last asked another to stand for election.
	heirAsked atomic.Pointer[time.Time]

	mu    sync.Mutex
	peers map[string]Follower
	away  map[string]chan struct{} // closed when the follower is heard of again
	stand string                   // the follower to ask to stand for election; see standDown

	hurried chan struct{} // see nextHurry
}

var (
	_ raft.Transport   = (*transport)(nil)
	_ raft.WithPreVote = (*transport)(nil)
	_ raft.WithClose   = (*transport)(nil)
)

func newTransport(cfg Config, steady func(uint64) bool, holds func() voting.Holds, gate *gate) *transport {
	var t *transport
	overdue := func(id string) bool {
		o := t.office.Load()
		return o != nil && o.overdue(id) && o.expects(id)
	}
	dial := func(ctx context.Context, id string) (net.Conn, error) {
		c, err := cfg.Dial(ctx, id)
		if o := t.office.Load(); o != nil && err == nil {
			o.noteDial(id)
		}
		return c, err
	}
	over := func(l net.Listener, timeout time.Duration) *raft.NetworkTransport {
		return raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Stream:  &streams{Listener: l, id: cfg.ID, dial: dial, allow: cfg.allow, overdue: overdue, open: map[*stream]struct{}{}},
			MaxPool: transportPool, Timeout: timeout, Logger: newRaftLogger(cfg.Logger),
		})
	}
	t = &transport{
		NetworkTransport: over(cfg.Listener, transportTimeout), large: over(&silentListener{closed: make(chan struct{})}, transportTimeout),
		snapshots: over(&silentListener{closed: make(chan struct{})}, transportTimeout+lease.LossPatience),
		rpcs:      make(chan raft.RPC), calls: make(chan raft.RPC), done: make(chan struct{}), clock: cfg.Clock, steady: steady, holds: holds, gate: gate,
		peers: map[string]Follower{}, away: map[string]chan struct{}{},
	}
	return t
}

// start begins to pass messages on.
func (t *transport) start() { t.wg.Go(t.forward) }

// Consumer returns the channel from which raft reads its messages.
func (t *transport) Consumer() <-chan raft.RPC { return t.rpcs }

// forward passes incoming messages on to raft. Raft would stand for anybody who asks, also without a vote.
func (t *transport) forward() {
	for {
		var rpc raft.RPC
		select {
		case rpc = <-t.NetworkTransport.Consumer():
		case rpc = <-t.calls:
		case <-t.done:
			return
		}
		if t.gate != nil {
			rpc = t.gate.hold(rpc, t.done, &t.wg)
		}
		if _, asked := rpc.Command.(*raft.TimeoutNowRequest); asked {
			if step, why := voting.Stand(voting.Asked, t.holds()); step == voting.Wait {
				rpc.Respond(&raft.TimeoutNowResponse{}, errors.New(why.String()))
				continue
			}
		}
		if t.node != nil && t.node.bystander != nil {
			t.node.bystander.asked(rpc)
		}
		if t.node == nil || !t.node.screen(rpc) {
			t.offer(rpc)
		}
	}
}

// offerTime is well below the time after which a leader that gets no answers steps down.
const offerTime = 50 * time.Millisecond

// offer gets a network message answered, by raft or on its behalf. It returns false if the transport is closed.
func (t *transport) offer(rpc raft.RPC) bool {
	for !t.put(rpc, time.After(offerTime)) {
		select {
		case <-t.done:
			return false
		default:
		}
		if t.instead != nil && t.instead(rpc) {
			break
		}
	}
	return true
}

// put delivers a message to raft's main loop, unless the transport closes or the caller gives up first.
func (t *transport) put(rpc raft.RPC, giveUp <-chan time.Time) bool {
	select {
	case t.rpcs <- rpc:
		return true
	case <-giveUp:
	case <-t.done:
	}
	return false
}

// SetHeartbeatHandler lets a heartbeat bypass the main loop only if it would change nothing there. Raft's own handler
// runs concurrently with the main loop, and may roll back a term in which the main loop has just voted (attack A11).
// The repository voter has no fast path at all, so that all of its answers pass the gate (attack A13).
func (t *transport) SetHeartbeatHandler(handle func(raft.RPC)) {
	if t.gate != nil {
		return
	}
	t.NetworkTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		if req, ok := rpc.Command.(*raft.AppendEntriesRequest); ok && t.steady(req.Term) {
			handle(rpc)
			return
		}
		if !t.offer(rpc) {
			rpc.Respond(nil, raft.ErrTransportShutdown)
		}
	})
}

// AppendEntries sends a heartbeat or entries, and records what the answer reveals about the follower.
func (t *transport) AppendEntries(id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse) error {
	if o := t.office.Load(); o != nil && heartbeat(req) {
		var err error
		*resp, err = o.sendHeartbeat(id, to, *req)
		return err
	}
	for {
		err := t.send(id, to, req, resp)
		if err == nil || heartbeat(req) {
			return err
		}
		t.awaitContact(string(id), req.Term)
		// Raft would try again only with the next entry, and after many failures ever later.
		if t.leads == nil || !t.leads(req.Term) {
			return err
		}
	}
}

// AppendEntriesPipeline refuses. Raft then sends a follower all that has come since its last answer, which costs a round trip
// at most. The pipeline of v1.8.0 can block its sender for good, and could take no detour.
func (*transport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// send makes a single AppendEntries attempt.
func (t *transport) send(id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse) error {
	if err := t.appendEntries(id, to, req, resp); err != nil {
		return err
	}
	t.followEra(req.Term, resp.Term)
	t.mu.Lock()
	t.peers[string(id)] = Follower{Contact: t.clock.Now(), LastIndex: resp.LastLog}
	if back, ok := t.away[string(id)]; ok {
		close(back)
		delete(t.away, string(id))
	}
	successor := t.successor(string(id))
	t.mu.Unlock()
	if successor {
		t.sendStand(id, to, req.RPCHeader)
	}
	return nil
}

// heartbeat reports whether the message is a raft heartbeat, which carries no data.
func heartbeat(req *raft.AppendEntriesRequest) bool {
	return len(req.Entries) == 0 && req.PrevLogEntry == 0 && req.LeaderCommitIndex == 0
}

// awaitContact pauses replication to an unreachable follower until a heartbeat gets through again or the term ends.
// Raft itself doubles its backoff after each failed attempt, up to many seconds, so a returning node would get the log
// that much later. Heartbeats are retried separately, after at most half a heartbeat timeout.
func (t *transport) awaitContact(id string, term uint64) {
	if t.leads == nil {
		return
	}
	t.mu.Lock()
	back, ok := t.away[id]
	if !ok {
		back = make(chan struct{})
		t.away[id] = back
	}
	t.mu.Unlock()
	if !t.leads(term) { // check after creating the channel, which the end of the term closes
		return
	}
	select {
	case <-back:
	case <-t.done:
	}
}

// InstallSnapshot sends a snapshot.
func (t *transport) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse,
	data io.Reader) error {
	return t.snapshots.InstallSnapshot(id, to, req, resp, data)
}

// forget drops state from older terms, and releases every sender that is waiting for a follower to come back.
func (t *transport) forget() {
	t.mu.Lock()
	defer t.mu.Unlock()
	clear(t.peers)
	t.stand = ""
	for id, back := range t.away {
		close(back)
		delete(t.away, id)
	}
}

// hurry makes raft stand for election now.
func (t *transport) hurry(timeout time.Duration) error {
	t.askAgain()
	answer := make(chan raft.RPCResponse, 1)
	giveUp := time.NewTimer(timeout)
	defer giveUp.Stop()
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	if !t.put(raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: header}, RespChan: answer}, giveUp.C) {
		return ErrBusy
	}
	return nil
}

func (t *transport) Close() error {
	err := errors.Join(t.NetworkTransport.Close(), t.large.Close(), t.snapshots.Close())
	t.close1.Do(func() { close(t.done) })
	t.wg.Wait()
	return err
}

// A Follower is the state of a follower according to its last answer.
type Follower struct {
	Contact   lease.Instant // when the answer came; 0: never
	LastIndex uint64        // the last entry in its log, including entries of an older term that differ from ours
}

func (t *transport) followers() map[string]Follower {
	t.mu.Lock()
	defer t.mu.Unlock()
	out := make(map[string]Follower, len(t.peers))
	maps.Copy(out, t.peers)
	return out
}

func (t *transport) follower(id string) Follower {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.peers[id]
}
