package heartbeat

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
)

// An early election bypasses raft's pre-vote, so it can depose a live leader. If only one node does not hear the
// leader, the cause may be a single cable. So the other voters are asked first, and an early election starts only if
// enough of them to elect a new leader do not hear it either. A leader that a majority does not hear can no longer
// lead. Raft's own timers keep running meanwhile, but every voter that has a leader refuses their pre-vote (raft 1.8.0,
// requestPreVote).

// rpcHearing asks a member how long the leader has been silent there.
const rpcHearing = "hearing"

type hearingReply struct {
	Leader   string `json:"leader"` // its leader, possibly itself; "" if none
	SilentMS int64  `json:"silent_ms"`
}

// askAgainAfter is the pause before the voters are asked again about a leader that some of them still hear.
const askAgainAfter = 50 * time.Millisecond

// serveHearing never blocks.
func (h *Heartbeats) serveHearing(context.Context, string, []byte) (hearingReply, error) {
	r := hearingReply{Leader: h.Leader()}
	if ago, ok := h.LastContact(); ok && r.Leader != "" {
		r.SilentMS = ago.Milliseconds()
	} else {
		r.Leader = ""
	}
	return r, nil
}

// stillHeard reports whether the answer comes from a voter that has a leader. One heartbeat may be late, so the
// threshold is well above the heartbeat interval. It is below HurryAfter, because the asking node noticed the silence
// slightly sooner than the others.
func (r hearingReply) stillHeard(p lease.Params) bool {
	return r.Leader != "" && time.Duration(r.SilentMS)*time.Millisecond < HurryAfter(p)*3/4
}

// judges returns the voters to ask about a silent leader, and how many of them must also have lost it for an election
// to succeed. A repository voter is not asked: it may have to be started first, and then it has no leader.
func judges(servers []consensus.Server, leader, own string) (ask []string, need int) {
	voters := 0
	for _, s := range servers {
		if !s.Voter {
			continue
		}
		voters++
		switch node := member.NodeOf(s.ID); {
		case member.IsRepository(s.ID):
			need--
		case node != own && node != leader:
			ask = append(ask, node)
		}
	}
	return ask, max(need+voters/2, 0) // a majority, less this node
}

// askJudges asks the other voters, in another goroutine.
func (h *Heartbeats) askJudges(leader string) {
	h.asking = true
	ask, need := judges(h.Servers(), leader, h.Name())
	p, suspected := h.Params(), h.suspectLeader
	h.Go(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, p.Silence/4)
		defer cancel()
		silent := make(chan bool, len(ask))
		for _, node := range ask {
			h.Go(func(context.Context) { silent <- h.silentAt(ctx, node, p) })
		}
		for range ask {
			if need == 0 {
				break
			}
			if <-silent {
				need--
			}
		}
		h.OnLoop(func() { h.gotLeaderGone(suspected, need == 0) })
	})
}

// silentAt reports whether a voter does not hear the leader. One that is still starting, and so lacks the call, does
// not hear it. An unreachable voter could not vote either.
func (h *Heartbeats) silentAt(ctx context.Context, node string, p lease.Params) bool {
	r, err := member.Ask[hearingReply](ctx, h.Member, node, rpcHearing, nil)
	if err != nil {
		return errors.Is(err, peer.ErrUnknownMethod)
	}
	return !r.stillHeard(p)
}

// gotLeaderGone handles the other voters' verdict on one suspicion.
func (h *Heartbeats) gotLeaderGone(suspected lease.Instant, gone bool) {
	h.asking, h.askAgain = false, h.Now().Add(askAgainAfter)
	if suspected == h.suspectLeader {
		h.leaderGone = gone
	}
}
