package consensus

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// beat sends the heartbeats to all followers together while this server leads. Raft has a separate, unsynchronised
// timer per follower; each wakes an idle process twice, which accounts for most of an idle leader's cost. Here a single
// ticker asks raft for a round of heartbeats (VerifyLeader, whose result is ignored) shortly before raft's own timers
// would fire. Those timers remain as a fallback for when raft's main loop is blocked in a disk write. Their shortest
// wait is a tenth of the leader's heartbeat timeout, which watchLeadership quadruples for this purpose.
//
// Heartbeats are a little over a third of the heartbeat timeout apart. While the main loop is stuck they are at most
// four fifths of it apart, which is less than the leader's lease.
func (n *Node) beat(ctx context.Context) {
	tick := time.NewTicker(beatInterval(n.cfg.Params))
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			// Requests that the main loop does not consume would fill a queue that raft's heartbeats also need.
			if n.guard.open.Longest() < beatInterval(n.cfg.Params) {
				n.raft.Load().VerifyLeader()
			}
		case <-ctx.Done():
			return
		}
	}
}

func beatInterval(p lease.Params) time.Duration { return p.RaftHeartbeat * 9 / 25 }

// setTimeouts sets raft's heartbeat and election timeouts to a multiple of the configured ones, and adds the round
// trips of slow paths. Only watchLeadership calls it, so that raft's latest notification wins: a follower left with a
// leader's timeouts would be slow to notice that its leader is gone.
func (n *Node) setTimeouts(factor time.Duration) {
	r := n.raft.Load()
	c := r.ReloadableConfig()
	c.HeartbeatTimeout, c.ElectionTimeout = factor*n.cfg.Params.RaftHeartbeat, factor*n.cfg.Params.RaftElection
	trip := n.cfg.electionTrip(voters(n.Configuration()), r.State(), time.Duration(n.backoff.trip.Load()))
	switch _, leader := r.LeaderWithID(); {
	case r.State() == raft.Leader: // its timeout paces its heartbeats
	case leader == "": // the first heartbeat comes a round trip after the vote
		c.HeartbeatTimeout = lease.Allow(c.HeartbeatTimeout, 1, trip)
	default:
		c.HeartbeatTimeout = n.cfg.allow(c.HeartbeatTimeout, 1, string(leader))
	}
	c.ElectionTimeout = max(c.HeartbeatTimeout, lease.Allow(c.ElectionTimeout, 1, trip))
	if !worthReloading(r.ReloadableConfig(), c, r.State()) {
		return
	}
	if err := r.ReloadConfig(c); err != nil {
		n.log.Error("cannot set raft's timeouts", "error", err)
	}
}

// electionTrip returns the round trip that an election must allow for. It should be no longer, because after a failed
// election nobody gets a lease until the next.
func (c Config) electionTrip(all []string, role raft.RaftState, least time.Duration) time.Duration {
	here := slices.DeleteFunc(slices.Clone(all), func(id string) bool { return id != c.ID && !c.Hosts(id) })
	if role == raft.Candidate && len(here) >= majority(all) {
		all = here
	}
	for _, id := range all {
		least = max(least, c.RoundTrip(id))
	}
	return least
}

// worthReloading reports whether raft should get new timeouts. A candidate starts its timer again for each shorter
// one, so the jitter of a slow path could put off the next election for ever.
func worthReloading(old, next raft.ReloadableConfig, role raft.RaftState) bool {
	if role == raft.Candidate && next.HeartbeatTimeout < old.HeartbeatTimeout {
		return next.HeartbeatTimeout <= old.HeartbeatTimeout/2
	}
	return next != old
}
