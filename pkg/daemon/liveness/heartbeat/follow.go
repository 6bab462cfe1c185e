package heartbeat

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/voting"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

// Follow watches the leader. If the leader is silent on all paths, and enough other voters confirm that, this voter may
// start one early election per suspicion. Raft's rules decide the outcome.
func (h *Heartbeats) Follow(now lease.Instant) {
	ago, ok := h.LastContact()
	leader := h.Leader()
	if leader != "" && leader != h.Name() {
		h.lastLeader.Store(&leader)
	}
	if !ok || leader == "" || ago < HurryAfter(h.Params()) || h.heldBack(leader, ago) {
		h.suspectLeader, h.hurried, h.leaderGone = 0, false, false
		return
	}
	if h.suspectLeader == 0 {
		h.suspectLeader = now
		h.look(leader)
	}
	if !h.leaderGone && !h.asking && now >= h.askAgain {
		h.askJudges(leader) // while waiting for our turn, so that asking adds no delay
	}
	// Staggered by rank, so that two followers do not split the vote.
	if h.hurried || !h.leaderGone || now.Sub(h.suspectLeader) < stagger(h.candidates(), member.NodeOf(leader), h.Name()) {
		return
	}
	var silent time.Duration
	var known bool
	h.Detector(func(d *detector.Detector) { silent, known = d.Silent(leader, now) })
	if known && silent < HurryAfter(h.Params()) {
		return // it is still heard on another path
	}
	h.hurried = true
	h.Log().Info("the leader is silent on all paths; starting an election early", "leader", leader, "silent", ago)
	if err := h.needs.Log.Stand(voting.LeaderSilent); err != nil {
		h.Log().Debug("hurry the election", "error", err)
	}
}

// heldBack reports whether the leader's silence could start no election now, so that nobody need be asked about it.
func (h *Heartbeats) heldBack(leader string, silent time.Duration) bool {
	step, _ := voting.Stand(voting.LeaderSilent, h.needs.Log.Holds()|voting.LinkExplains.If(h.acrossBadLink(leader) || h.acrossSlowLink(leader, silent)))
	return step == voting.Wait
}

// acrossBadLink reports whether lost packets explain the leader's silence. An early election would then depose a
// living leader again and again. Raft's own election does not, because its followers refuse.
func (h *Heartbeats) acrossBadLink(leader string) bool {
	if h.needs.Links != nil && h.needs.Links.ByDatagram(leader) {
		return true
	}
	return h.Shared.YieldsTo.Load() != nil || h.View().Concerns.BlamesLinkOf(leader) && h.RepositoryVotes()
}

// acrossSlowLink reports whether a long round trip explains the leader's silence, where no third node can say so. The
// leader sends one heartbeat at a time.
func (h *Heartbeats) acrossSlowLink(leader string, silent time.Duration) bool {
	return silent < lease.Allow(HurryAfter(h.Params()), 1, h.RoundTrip(leader)) && h.RepositoryVotes()
}

// noteLeader tracks since when there is no leader that this node hears. A node that wins the election keeps that time.
func (h *Heartbeats) noteLeader(leader string, current bool, now lease.Instant) {
	misses := leader == "" || leader != h.Name() && !current
	if misses && !h.misses {
		h.missed = now
	}
	h.misses = misses
}

// LeaderMissed returns when this node last began to miss a leader. Call it only from the loop goroutine.
func (h *Heartbeats) LeaderMissed() lease.Instant { return h.missed }

// candidates returns the servers that may start an early election. A witness stands only after they have failed.
func (h *Heartbeats) candidates() []consensus.Server {
	return slices.DeleteFunc(slices.Clone(h.Servers()), func(s consensus.Server) bool { return h.IsWitness(s.ID) })
}

// previousLeader returns the previous leader, as far as this node knows.
func (h *Heartbeats) previousLeader() string {
	if p := h.lastLeader.Load(); p != nil {
		return *p
	}
	return ""
}

// HurryAfter returns how long the leader must be silent before an early election: a little more than two heartbeats.
func HurryAfter(p lease.Params) time.Duration { return p.RaftElection * 4 / 5 }

// stagger returns how long a voter delays its early election. The first candidate that can win barely waits; each later
// one waits until the one before must have won. The silent leader gets no turn, because everyone would wait for a node
// that cannot stand, and raft's own timers, which take no turns, would split the vote meanwhile.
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
