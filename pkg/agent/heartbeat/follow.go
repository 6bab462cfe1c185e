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
func (m *Heartbeats) Follow(now lease.Instant) {
	ago, ok := m.LastContact()
	leader := m.Leader()
	if leader != "" && leader != m.Name() {
		m.lastLeader.Store(&leader)
	}
	if !ok || leader == "" || !m.needs.Log.Voter() || ago < HurryAfter(m.Params()) {
		m.suspectLeader, m.hurried, m.leaderGone = 0, false, false
		return
	}
	if m.suspectLeader == 0 {
		m.suspectLeader = now
		m.look(leader)
	}
	if !m.leaderGone && !m.asking && now >= m.askAgain {
		m.askJudges(leader) // while this voter waits for its turn, so that the question costs no time
	}
	// Staggered by rank, so that two followers do not split the vote.
	if m.hurried || !m.leaderGone || now.Sub(m.suspectLeader) < stagger(m.Servers(), member.NodeOf(leader), m.Name()) {
		return
	}
	var silent time.Duration
	var known bool
	m.Detector(func(d *detector.Detector) { silent, known = d.Silent(leader, now) })
	if known && silent < HurryAfter(m.Params()) {
		return // it still speaks on another path
	}
	m.hurried = true
	m.Log().Info("the leader is silent on all paths; starting an election early", "leader", leader, "silent", ago)
	if err := m.needs.Log.Hurry(); err != nil {
		m.Log().Debug("hurry the election", "error", err)
	}
}

// previousLeader is the node that led before this one, as far as it knows.
func (m *Heartbeats) previousLeader() string {
	if p := m.lastLeader.Load(); p != nil {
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
