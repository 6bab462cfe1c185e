package consensus

import (
	"errors"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Raft sends a follower one heartbeat at a time, and a leader steps down after RaftLease without an answer. That limit
// cannot be changed while it runs, nor exceed the timeout that makes elections quick. So over paths with a longer round
// trip raft alone has no leader. Three rules keep one:
//
//   - While an answer is overdue but still expected, the leader's raft is told that the heartbeat was answered. A leader
//     without real answers from a majority is Unanswered: it proposes nothing, and only waits for its rounds.
//   - A request to confirm a term counts as a heartbeat. These requests do not wait for each other.
//   - The timeouts of elections and streams grow with the measured round trip.
//
// Why two nodes still cannot hold one group. A heartbeat carries no entry and no commit index, and raft counts its answer
// only for its own lease and for VerifyLeader. Nothing of ours relies on either: a commit still needs real
// acknowledgements, and a grant real confirmations. A request to confirm comes only from the elected leader of its
// term, so it says just what that leader's heartbeat says.

// An office records who has really answered this server since it won its election. It is safe for concurrent use.
type office struct {
	node  *Node
	began lease.Instant

	mu        sync.Mutex
	confirmed map[string]lease.Instant // when each voter last confirmed the term
	admitted  map[string]bool          // each voter that has counted in a round since its last new connection
	answered  map[string]uint64        // the newest round of each voter
	beats     map[string]*sentBeat     // heartbeats whose outcome raft has not been given
}

type sentBeat struct {
	term uint64
	done chan struct{} // closed when the rest is filled
	resp raft.AppendEntriesResponse
	err  error
}

func newOffice(n *Node) *office {
	return &office{node: n, began: n.now(), confirmed: map[string]lease.Instant{}, admitted: map[string]bool{},
		answered: map[string]uint64{}, beats: map[string]*sentBeat{}}
}

func (o *office) noteConfirmation(voter string, round uint64, admitted bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.confirmed[voter] = o.node.now()
	if round > o.answered[voter] { // rounds overlap, and an answer from before the admission may come last
		o.answered[voter], o.admitted[voter] = round, admitted
	}
}

// noteDial records a new connection, behind which there may be a new process.
func (o *office) noteDial(server string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.admitted, server)
}

func (o *office) isAdmitted(voter string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.admitted[voter]
}

// silence returns how long a server has not answered on the log's streams, and how long not at all.
func (o *office) silence(id string) (streams, all time.Duration) {
	now, contact := o.node.now(), max(o.began, o.node.trans.follower(id).Contact)
	o.mu.Lock()
	defer o.mu.Unlock()
	return now.Sub(contact), now.Sub(max(contact, o.confirmed[id]))
}

// overdue reports whether the server has been silent for longer than its round trip explains.
func (o *office) overdue(id string) bool {
	_, silent := o.silence(id)
	return silent > o.node.cfg.Params.RaftLease && silent > o.node.cfg.allow(o.node.cfg.Params.RaftLease, 1, id)
}

// expects reports whether the server's answer may still be on its way.
func (o *office) expects(id string) bool {
	cfg := &o.node.cfg
	limit := cfg.Limits().RoundTrip
	for _, voter := range voters(o.node.Configuration()) {
		if cfg.Costly(voter) && !cfg.Hosts(voter) { // its host is a majority without any network, and this node must then ask by mail
			limit = 0
		}
	}
	streams, all := o.silence(id)
	trips := 1
	o.mu.Lock()
	if o.confirmed[id] == 0 { // a term begins with new connections
		trips = lease.DialTrips
	}
	o.mu.Unlock()
	// Confirmations alone keep no leader for good, because it could never commit.
	return all < cfg.allow(limit, trips, id) && streams < cfg.allow(limit, 2*lease.DialTrips, id)
}

// sendHeartbeat returns the follower's answer to this heartbeat or an earlier one, or else one in its place.
func (o *office) sendHeartbeat(id raft.ServerID, to raft.ServerAddress, req raft.AppendEntriesRequest) (raft.AppendEntriesResponse, error) {
	n := o.node
	o.mu.Lock()
	b := o.beats[string(id)]
	if b == nil || b.term != req.Term {
		b = &sentBeat{term: req.Term, done: make(chan struct{})}
		o.beats[string(id)] = b
		n.spawn(func() {
			defer close(b.done)
			b.err = n.trans.send(id, to, &req, &b.resp)
		})
	}
	o.mu.Unlock()
	standIn := raft.AppendEntriesResponse{Term: req.Term, Success: true}
	for {
		select {
		case <-b.done:
			o.mu.Lock()
			delete(o.beats, string(id))
			o.mu.Unlock()
			if b.err != nil && !errors.Is(b.err, syscall.ECONNREFUSED) && o.expects(string(id)) {
				return standIn, nil
			}
			return b.resp, b.err
		case <-time.After(offerTime):
			if o.expects(string(id)) {
				return standIn, nil
			}
		case <-n.ctx.Done():
			return raft.AppendEntriesResponse{}, raft.ErrTransportShutdown
		}
	}
}

// Unanswered reports whether this server leads, but the answers of a majority are overdue. It may be cut off, or a delay
// may just have begun. Meanwhile the silence of other nodes says nothing about them.
func (n *Node) Unanswered() bool {
	o := n.trans.office.Load()
	if o == nil || n.raft.Load().State() != raft.Leader {
		return false
	}
	all, answering := voters(n.Configuration()), 0
	for _, id := range all {
		if id == n.cfg.ID || !o.overdue(id) {
			answering++
		}
	}
	return answering < majority(all)
}

// takeAsHeartbeat passes a leader's request to raft as a heartbeat, if the real ones are overdue. It does not block.
func takeAsHeartbeat(n *Node, req ConfirmRequest) {
	r := n.raft.Load()
	if req.Leader == "" || req.Leader == n.cfg.ID || req.Term < r.CurrentTerm() || req.Term == r.CurrentTerm() && r.State() == raft.Leader ||
		time.Since(r.LastContact()) < n.cfg.Params.RaftHeartbeat/2 {
		return
	}
	leader := []byte(req.Leader)
	beat := &raft.AppendEntriesRequest{ProtocolVersion: raft.ProtocolVersionMax, ID: leader, Addr: leader, Term: req.Term}
	n.spawn(func() {
		n.trans.put(raft.RPC{Command: beat, RespChan: make(chan raft.RPCResponse, 1)}, time.After(offerTime))
	})
}

// allow lengthens a limit for that many round trips to the server.
func (c Config) allow(limit time.Duration, trips int, serverID string) time.Duration {
	return lease.Allow(limit, trips, c.RoundTrip(serverID))
}

// slowestVoter returns the longest round trip to a voter.
func slowestVoter(n *Node) (longest time.Duration) {
	for _, id := range voters(n.Configuration()) {
		longest = max(longest, n.cfg.RoundTrip(id))
	}
	return longest
}
