package consensus

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A leader may reach its followers with heartbeats but not with entries, for example if a switch port drops large
// packets or a firewall inspects them. Raft sees its followers answer and leads for ever, while nothing is committed.
// The same happens when the leader's store stalls. standDown breaks this state by asking the follower with the newest
// log to stand for election, as raft does in a leadership transfer. That takes one small message.
//
// Raft's own LeadershipTransfer first waits until the follower has all entries, which cannot happen here. As with any
// failed leader, uncommitted entries may be lost, and their proposers learn that the outcome is unknown. A requested
// election is like any other: only a server with all committed entries can win it.

// commitLimit returns the time without a commit that a slow disk or path no longer explains.
func (n *Node) commitLimit() time.Duration {
	return lease.Allow(checkEvery+slowAfter(n.cfg.Params)*3/4, 2, slowestVoter(n))
}

// uncommitted returns how long this server has led without a commit if that exceeds the limit, and 0 otherwise.
func (n *Node) uncommitted() time.Duration {
	if l := n.current.Load(); l != nil && l.Ctx.Err() == nil {
		if idle := n.now().Sub(l.LastCommit()); idle >= n.commitLimit() {
			return idle
		}
	}
	return 0
}

// standDown hands over leadership when nothing commits, but only to a majority that has just passed a test write. An
// election needs disks: starting one during a stall would end this lead, which can still grant, without producing
// another.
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
		wait = stallInterval - time.Since(began)
		if to == "" {
			// Disks that stalled together recover together, and this leader then needs a moment to commit.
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

// askToStand arranges for the request to stand for election to follow the next heartbeat to a follower. It uses the
// connection that has just worked, because another may be unobtainable.
func (t *transport) askToStand(id string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stand = id
}

// successor reports whether the follower that has just answered should be asked to stand. The caller must hold the lock.
func (t *transport) successor(id string) bool {
	if t.stand != id {
		return false
	}
	t.stand = ""
	return true
}

func (t *transport) sendStand(id raft.ServerID, to raft.ServerAddress, header raft.RPCHeader) {
	_ = t.TimeoutNow(id, to, &raft.TimeoutNowRequest{RPCHeader: header}, &raft.TimeoutNowResponse{}) // standDown retries
}

// successor returns the voter with the newest log among the writers that answer heartbeats, or "" if they cannot elect
// a leader without this server.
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
		if f := followers[id]; n.cfg.mayLead(id) && (best == "" || f.LastIndex > index) {
			best, index = id, f.LastIndex
		}
	}
	return best
}
