package consensus

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// notices informs followers of commits immediately. Raft itself does so with the next entry or, if there is none, after
// CommitTimeout. A small CommitTimeout constantly costs CPU on every server, and an empty entry after each real one
// costs two synchronous writes on every disk.
//
// A notice is an ordinary AppendEntries without entries, like those of raft's own leader. It states only a permanent
// fact, that the entry (index, term) is in this leader's log and committed, so it may be late, lost or repeated. A
// follower that lacks the entry refuses the notice and is sent it again; if that fails too, CommitTimeout applies as
// usual.
type notices struct {
	lead *Lead

	mu    sync.Mutex
	index uint64
	peers map[string]chan struct{}
}

// signal wakes the senders, one per follower. It does not block.
func (x *notices) signal(index uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.index = max(x.index, index)
	n := x.lead.node
	for _, s := range n.Configuration() {
		if s.ID == n.cfg.ID {
			continue
		}
		wake, ok := x.peers[s.ID]
		if !ok {
			if x.peers == nil {
				x.peers = map[string]chan struct{}{}
			}
			wake = make(chan struct{}, 1)
			x.peers[s.ID] = wake
			n.spawn(func() { x.serve(s.ID, wake) })
		}
		select {
		case wake <- struct{}{}:
		default: // the sender will read the newest index anyway
		}
	}
}

func (x *notices) serve(peer string, wake <-chan struct{}) {
	for {
		select {
		case <-wake:
			x.tell(x.lead.Ctx, peer)
		case <-x.lead.Ctx.Done():
			return
		}
	}
}

const (
	noticeAttempts = 6
	noticePause    = 2 * time.Millisecond // doubles
)

// tell sends the newest index, and resends it if the follower does not have that entry yet.
func (x *notices) tell(ctx context.Context, peer string) {
	n := x.lead.node
	wait := noticePause
	for range noticeAttempts {
		// An unreachable peer would block the sender for a dial timeout each time.
		seen := n.trans.follower(peer).Contact
		if seen == 0 || n.now().Sub(seen) > n.cfg.allow(n.cfg.Params.RaftHeartbeat, 1, peer) {
			return
		}
		req := x.message()
		var resp raft.AppendEntriesResponse
		n.noticesSent.Add(1)
		err := n.trans.send(raft.ServerID(peer), raft.ServerAddress(peer), req, &resp)
		if err != nil || resp.Success || resp.Term > req.Term {
			return
		}
		n.noticesRefused.Add(1)
		if sleep.For(ctx, wait) != nil {
			return
		}
		wait *= 2
	}
}

func (x *notices) message() *raft.AppendEntriesRequest {
	x.mu.Lock()
	index := x.index
	x.mu.Unlock()
	self := []byte(x.lead.node.cfg.ID)
	return &raft.AppendEntriesRequest{
		ProtocolVersion: raft.ProtocolVersionMax, ID: self, Addr: self,
		Term:              x.lead.Term,
		Leader:            self, //nolint:staticcheck // servers of raft 1.3 and older read no other field
		PrevLogEntry:      index,
		PrevLogTerm:       x.lead.Term,
		LeaderCommitIndex: index,
	}
}

// A Server is one member of the log's configuration.
type Server struct {
	ID    string
	Voter bool
}

// Configuration returns the latest configuration known to this server, committed or not, sorted by id.
func (n *Node) Configuration() []Server {
	c := n.raft.Load().GetConfiguration().Configuration()
	out := make([]Server, 0, len(c.Servers))
	for _, s := range c.Servers {
		out = append(out, Server{ID: string(s.ID), Voter: s.Suffrage == raft.Voter})
	}
	slices.SortFunc(out, func(a, b Server) int { return strings.Compare(a.ID, b.ID) })
	return out
}

// voters returns the ids of the voting servers.
func voters(servers []Server) []string {
	var out []string
	for _, s := range servers {
		if s.Voter {
			out = append(out, s.ID)
		}
	}
	return out
}

// Voter reports whether this server is a voter in the latest configuration known to it.
func (n *Node) Voter() bool {
	r := n.raft.Load()
	return r != nil && votesIn(r.GetConfiguration().Configuration(), n.cfg.ID)
}
