package heartbeat

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/consensus"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/peer"
)

// A hurried election passes raft's pre-vote, so it deposes a leader that lives. That one node does not hear the leader may be the fault of
// one cable. So the other voters are asked first, and nothing is hurried unless so many do not hear the leader either that they can elect
// another one. A leader that a majority does not hear cannot lead any more. Raft's own timers go on meanwhile: their pre-vote is refused by
// every voter that has a leader (raft 1.8.0, requestPreVote).

// rpcHearing asks a member how long the leader has been silent there.
const rpcHearing = "hearing"

type hearingReply struct {
	Leader   string `json:"leader"` // whom it follows; its own name if it leads; "" if nobody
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

// stillHeard reports whether the answer is of a voter that has a leader. One heartbeat may be late; the limit is well over the pause
// between two, and below HurryAfter, because who asks has noticed the silence a moment sooner than others.
func (r hearingReply) stillHeard(p lease.Params) bool {
	return r.Leader != "" && time.Duration(r.SilentMS)*time.Millisecond < HurryAfter(p)*3/4
}

// judges lists the voters to be asked about a silent leader, and says how many of them must not hear it either, so that there are enough
// for an election. A repository voter is not asked: it may have to be started first, and then it follows nobody.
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
	return ask, max(need+voters/2, 0) // a majority but for this node
}

// askJudges asks the other voters, beside the loop.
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

// silentAt reports whether a voter does not hear the leader. One that is too old to say so does not speak for the leader; one that
// cannot be reached could not vote either.
func (h *Heartbeats) silentAt(ctx context.Context, node string, p lease.Params) bool {
	r, err := member.Ask[hearingReply](ctx, h.Member, node, rpcHearing, nil)
	if err != nil {
		return errors.Is(err, peer.ErrUnknownMethod)
	}
	return !r.stillHeard(p)
}

// gotLeaderGone takes the answer of the others about one suspicion.
func (h *Heartbeats) gotLeaderGone(suspected lease.Instant, gone bool) {
	h.asking, h.askAgain = false, h.Now().Add(askAgainAfter)
	if suspected == h.suspectLeader {
		h.leaderGone = gone
	}
}
