package consensus

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/consensus/stall"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
)

// A leader may reach its followers with heartbeats and not with entries: a switch port loses large packets, or a firewall looks into them. Raft
// sees that its followers answer and leads on for ever, while nothing is committed. The same happens when its store stalls. standDown ends that: it asks the
// follower with the newest log to stand for election, as raft itself does when it hands its leadership over. That takes one small message.
//
// Raft's own way, LeadershipTransfer, first waits until the follower has all entries, which is what cannot happen here. What has not been
// committed may be lost with this leader, as with any leader that ends, and whoever proposed it is told that the outcome is unknown. An election
// that somebody was asked for is an election like any other: it can be won only with all that was committed.

// commitLimit is the time without a commit that a slow disk no longer explains.
func (n *Node) commitLimit() time.Duration { return n.cfg.Progress + slowAfter(n.cfg.Params)*3/4 }

// uncommitted is for how long this server has led without a commit, once that is over the limit; else 0.
func (n *Node) uncommitted() time.Duration {
	if l := n.current.Load(); l != nil && l.Ctx.Err() == nil {
		if idle := n.now().Sub(l.LastCommit()); idle >= n.commitLimit() {
			return idle
		}
	}
	return 0
}

// standDown hands over when nothing is committed, but only to a majority that has just passed a test write. An election
// needs disks: one that begins in a stall ends this lead, which can still grant, and brings no other.
func (l *Lead) standDown() {
	n := l.node
	var notBefore time.Time
	for wait := n.commitLimit(); sleep.For(l.Ctx, wait) == nil; {
		idle := n.now().Sub(l.LastCommit())
		if wait = n.commitLimit() - idle; wait > 0 {
			continue
		}
		began := time.Now()
		to := l.successor(n.stalls.Writers(l.Ctx, idle))
		wait = stall.Interval - time.Since(began)
		if to == "" {
			// Disks that have stalled together come back together, and then this lead needs a moment to commit.
			notBefore = time.Now().Add(n.commitLimit())
		}
		if time.Now().Before(notBefore) || n.uncommitted() == 0 {
			continue
		}
		notBefore = time.Now().Add(n.commitLimit())
		n.log.Warn("nothing is committed although the other servers can write; asking another server to lead", "since", idle, "server", to)
		n.trans.askToStand(to)
	}
}

// askToStand lets the next heartbeat to a follower be followed by the request to stand for election, on the connection that has just worked:
// another one might not be had.
func (t *transport) askToStand(id string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stand = id
}

// heir reports whether the follower, which has just answered, is to be asked to stand. It is called with the lock.
func (t *transport) crossSigned(id string) bool {
	if t.stand != id {
		return false
	}
	t.stand = ""
	return true
}

func (t *transport) sendStand(id raft.ServerID, to raft.ServerAddress, header raft.RPCHeader) {
	_ = t.TimeoutNow(id, to, &raft.TimeoutNowRequest{RPCHeader: header}, &raft.TimeoutNowResponse{}) // standDown repeats it
}

// successor is the voter with the newest log among the writers that answer heartbeats, if they can elect one of
// them without this server; else "".
func (l *Lead) successor(writers []string) string {
	n := l.node
	all := voters(n.Configuration())
	followers := n.trans.followers()
	fresh := slices.DeleteFunc(slices.Clone(writers), func(id string) bool {
		f := followers[id]
		return id == n.cfg.ID || f.Contact == 0 || n.now().Sub(f.Contact) > n.cfg.Params.RaftHeartbeat
	})
	if len(fresh) < majority(all) {
		return ""
	}
	best, index := "", uint64(0)
	for _, id := range fresh {
		if f := followers[id]; !n.cfg.Costly(id) && (best == "" || f.LastIndex > index) { // the repository voter leads nobody
			best, index = id, f.LastIndex
		}
	}
	return best
}
