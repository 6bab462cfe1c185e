package heartbeat

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/consensus"
	"github.com/holdfast-ha/holdfast/pkg/detector"
	"github.com/holdfast-ha/holdfast/pkg/lease"
)

// Follow watches the leader. A voter that has it silent on all paths, and hears from enough others that it is silent there too, may hurry
// one election per suspicion; raft's rules decide about the outcome.
func (h *Heartbeats) Follow(now lease.Instant) {
	ago, ok := h.LastContact()
	leader := h.Leader()
	if leader != "" && leader != h.Name() {
		h.lastLeader.Store(&leader)
	}
	if !ok || leader == "" || !h.needs.Log.Voter() || ago < HurryAfter(h.Params()) {
		h.suspectLeader, h.hurried, h.leaderGone = 0, false, false
		return
	}
	if h.suspectLeader == 0 {
		h.suspectLeader = now
		h.look(leader)
	}
	if !h.leaderGone && !h.asking && now >= h.askAgain {
		h.askJudges(leader) // while this voter waits for its turn, so that the question costs no time
	}
	// Staggered by rank, so that two followers do not split the vote.
	if h.hurried || !h.leaderGone || now.Sub(h.suspectLeader) < stagger(h.Servers(), member.NodeOf(leader), h.Name()) {
		return
	}
	var silent time.Duration
	var known bool
	h.Detector(func(d *detector.Detector) { silent, known = d.Silent(leader, now) })
	if known && silent < HurryAfter(h.Params()) {
		return // it still speaks on another path
	}
	h.hurried = true
	h.Log().Info("the leader is silent on all paths; starting an election early", "leader", leader, "silent", ago)
	if err := h.needs.Log.Hurry(); err != nil {
		h.Log().Debug("hurry the election", "error", err)
	}
}

// previousLeader is the node that led before this one, as far as it knows.
func (h *Heartbeats) previousLeader() string {
	if p := h.lastLeader.Load(); p != nil {
		return *p
	}
	return ""
}

// HurryAfter is the silence of the leader after which an election is hurried: two heartbeats and a bit.
func HurryAfter(p lease.Params) time.Duration { return p.RaftElection * 4 / 5 }

// stagger is how long a voter waits with its hurried election: the first of those that can win it hardly, the others until the one
// before must have won. The silent leader has no turn, or everybody would wait for one who cannot stand; and raft's own timers,
// which know no turns, would split the vote meanwhile.
func stagger(servers []consensus.Server, leader, own string) time.Duration {
	rank := 0
	for _, s := range servers {
		if node := member.NodeOf(s.ID); node == own {
			break
		} else if s.Voter && node != leader {
			rank++
		}
	}
	return time.Duration(60+rank*120) * time.Millisecond
}
