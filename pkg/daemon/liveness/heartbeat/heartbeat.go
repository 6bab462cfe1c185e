// Package heartbeat finds out which nodes are silent, and on which paths. If the leader is silent, it starts an election early.
//
// # Timeouts and intervals
//
// An early election begins after 0.8 election timeouts of silence on all paths, plus 60 ms, plus 120 ms for each
// earlier voter except the leader, and only if a majority does not hear the leader.
package heartbeat

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/voting"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

// Heartbeats tracks which other nodes this node hears.
type Heartbeats struct {
	*member.Member
	needs      Needs
	lastLeader atomic.Pointer[string]

	// Accessed only from the loop goroutine:
	probing  map[string]bool
	why      map[string]string        // the detector's latest message about each node
	isolated map[string]lease.Instant // when the detector declared each node isolated
	suspects bool                     // the last change was for the worse: probes may be due

	missed        lease.Instant // see LeaderMissed
	misses        bool          // it does so now
	suspectLeader lease.Instant // when the leader fell silent; 0 if it has not
	hurried       bool          // this suspicion has already started an early election
	leaderGone    bool          // enough others have lost the leader to elect a new one
	asking        bool          // the others are being asked whether they hear it
	askAgain      lease.Instant // earliest time to ask again
}

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	Metrics *metrics.Metrics
	Log     Log
	Links   Ways // may be nil
}

// Ways knows whether the way to a node works, but loses so many packets that datagrams must help.
type Ways interface{ ByDatagram(node string) bool }

// Log is the replicated log.
type Log interface {
	// Holds returns what speaks against an election, and Stand starts one.
	Holds() voting.Holds
	Stand(voting.Occasion) error
	// Followers returns the leader's view of the other servers.
	Followers() map[string]consensus.Follower
}

// Ping is the call that checks whether another node is there. It is answered even before the log is open.
const Ping = "ping"

// Calls returns the calls whose answers must not queue behind others.
func Calls() []string { return []string{rpcHearing, Ping} }

// New returns a Heartbeats that has not heard any node yet.
func New(own *member.Member, needs Needs) *Heartbeats {
	m := &Heartbeats{Member: own, needs: needs, probing: map[string]bool{}, why: map[string]string{}, isolated: map[string]lease.Instant{}}
	member.ServeInline(own, rpcHearing, m.serveHearing)
	return m
}

// Lead starts judging the other nodes. since is when this node became the leader.
func (h *Heartbeats) Lead(since lease.Instant) {
	previous := h.previousLeader()
	if d := h.View().Definition; d != nil {
		// Of a pair of nodes one leads, so the log always hears the other, whatever witnesses there are.
		if others := slices.DeleteFunc(d.ServingNodes(), func(n string) bool { return n == h.Name() }); len(others) == 1 {
			previous = others[0]
		}
	}
	h.Detector(func(d *detector.Detector) { d.Lead(previous, since) })
}

// LeaderSilent returns how long the previous leader has been silent.
func (h *Heartbeats) LeaderSilent() (silent time.Duration, ok bool) {
	h.Detector(func(d *detector.Detector) { silent, ok = d.Silent(h.previousLeader(), h.Now()) })
	return silent, ok
}

// Why returns the detector's latest message about each node. Call it only from the loop goroutine.
func (h *Heartbeats) Why() map[string]string { return h.why }

// Isolated returns when the detector declared each node isolated. Call it only from the loop goroutine.
func (h *Heartbeats) Isolated() map[string]lease.Instant { return h.isolated }

// Suspects reports whether the last change was for the worse, so that probes may be due. Call it only from the loop
// goroutine.
func (h *Heartbeats) Suspects() bool { return h.suspects }

// Tick feeds the log's information to the detector, and records the reasons for the detector's changes. It completes
// one pass of the detector.
func (h *Heartbeats) Tick(now lease.Instant) (news bool) {
	leader := h.Leader()
	ago, heard := h.LastContact()
	h.noteLeader(leader, heard && ago < HurryAfter(h.Params()), now)
	followers := h.needs.Log.Followers()
	h.Detector(func(d *detector.Detector) {
		if d.Leading() && leader == "" { // the answers of a majority are overdue
			d.Excuse(now)
		}
		for node := range h.View().Nodes {
			d.SetRoundTrip(node, h.RoundTrip(node))
		}
		if heard && leader != "" && leader != h.Name() {
			d.Observe(leader, detector.PathRaft, now.Add(-ago))
		}
		for id, f := range followers {
			if f.Contact != 0 && !member.IsRepository(id) {
				d.Observe(member.NodeOf(id), detector.PathRaft, f.Contact)
			}
		}
		for _, silence := range d.Ended() {
			if silence.Node != h.Name() { // a node sends itself only lease requests
				h.needs.Metrics.Silence(silence.For)
			}
		}
		for _, c := range d.Changes(now) {
			news = true
			h.why[c.Node] = c.Why
			h.Log().Debug("detector", "node", c.Node, "from", c.From.String(), "to", c.To.String(), "why", c.Why)
			h.suspects = c.To == detector.Suspect || c.To == detector.Lost || c.To == detector.Isolated
			delete(h.isolated, c.Node)
			if c.To == detector.Isolated {
				h.isolated[c.Node] = now
			}
		}
	})
	return news || h.suspects
}

// LookAtSuspects directly probes each node for which the detector wants a probe.
func (h *Heartbeats) LookAtSuspects(now lease.Instant) {
	var due []string
	h.Detector(func(d *detector.Detector) { due = d.ProbesDue(now) })
	for _, node := range due {
		h.look(node)
	}
}

// look probes a node directly, in another goroutine. Each node gets one probe at a time.
func (h *Heartbeats) look(node string) {
	if node == h.Name() || h.probing[node] {
		return
	}
	h.probing[node] = true
	limit := lease.Allow(h.Params().Silence/4, 1, h.RoundTrip(node))
	h.Go(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		_, err := member.Ask[[]byte](ctx, h.Member, node, Ping, nil)
		answer := detector.Answered
		switch {
		// A refusal buys a daemon time to restart under its groups. A witness has none, and its vote is missing now.
		case errors.Is(err, syscall.ECONNREFUSED) && !h.IsWitness(node):
			answer = detector.Refused
		case err != nil:
			answer = detector.TimedOut
		}
		h.Detector(func(d *detector.Detector) { d.Probe(node, answer, h.Now()) })
		h.OnLoop(func() { delete(h.probing, node) })
	})
}
