// Package heartbeat finds out which nodes are silent, and on which paths. If the leader is silent, it starts an election early.
package heartbeat

import (
	"context"
	"errors"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/consensus"
	"github.com/holdfast-ha/holdfast/pkg/detector"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/metrics"
)

// Heartbeats is what this node hears of the others.
type Heartbeats struct {
	*member.Member
	needs      Needs
	lastLeader atomic.Pointer[string]

	// Of the loop alone:
	probing  map[string]bool
	why      map[string]string        // the detector's newest sentence about a node
	isolated map[string]lease.Instant // since when the detector calls a node isolated
	suspects bool                     // the last change was for the worse: probes may be due

	suspectLeader lease.Instant // when the leader fell silent; 0: it did not
	hurried       bool          // this suspicion has hurried an election already
	leaderGone    bool          // so many others do not hear the leader either that they can elect another
	asking        bool          // the others are being asked whether they hear it
	askAgain      lease.Instant // not before
}

// Needs are what heartbeats need of the rest of the daemon.
type Needs struct {
	Metrics *metrics.Metrics
	Log     Log
}

// Log is the replicated log.
type Log interface {
	// Voter reports whether this node has a vote.
	Voter() bool
	// Hurry starts an election now.
	Hurry() error
	// Followers returns the servers as the leader hears them.
	Followers() map[string]consensus.Follower
}

// Ping is the call by which a node looks whether another one is there. It is answered before the log is open.
const Ping = "ping"

// Calls are those whose answers must not wait behind others.
func Calls() []string { return []string{rpcHearing, Ping} }

// New makes them. Nobody is heard yet.
func New(own *member.Member, needs Needs) *Heartbeats {
	m := &Heartbeats{Member: own, needs: needs, probing: map[string]bool{}, why: map[string]string{}, isolated: map[string]lease.Instant{}}
	member.ServeInline(own, rpcHearing, m.serveHearing)
	return m
}

// Lead begins to judge the other nodes: this one leads since then.
func (h *Heartbeats) Lead(since lease.Instant) {
	h.Detector(func(d *detector.Detector) { d.Lead(h.previousLeader(), since) })
}

// LeaderSilent is how long the leader before this one has been silent.
func (h *Heartbeats) LeaderSilent() (silent time.Duration, ok bool) {
	h.Detector(func(d *detector.Detector) { silent, ok = d.Silent(h.previousLeader(), h.Now()) })
	return silent, ok
}

// Why has the detector's newest sentence about each node, and Isolated since when it calls a node isolated. Of the loop.
func (h *Heartbeats) Why() map[string]string { return h.why }

// Isolated is described at Why.
func (h *Heartbeats) Isolated() map[string]lease.Instant { return h.isolated }

// Suspects reports whether the last change was for the worse, so that probes may be due. Of the loop.
func (h *Heartbeats) Suspects() bool { return h.suspects }

// Tick feeds the detector with what the log knows, and notes the reasons of its changes. It ends a pass of the detector.
func (h *Heartbeats) Tick(now lease.Instant) (news bool) {
	leader := h.Leader()
	ago, heard := h.LastContact()
	followers := h.needs.Log.Followers()
	h.Detector(func(d *detector.Detector) {
		if heard && leader != "" && leader != h.Name() {
			d.Observe(leader, detector.PathRaft, now.Add(-ago))
		}
		for id, f := range followers {
			if f.Contact != 0 && !member.IsRepository(id) {
				d.Observe(member.NodeOf(id), detector.PathRaft, f.Contact)
			}
		}
		for _, silence := range d.Ended() {
			if silence.Node != h.Name() { // it asks itself for a lease and sends itself nothing else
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

// LookAtSuspects sends a direct look to each node of which the detector wants one.
func (h *Heartbeats) LookAtSuspects(now lease.Instant) {
	var due []string
	h.Detector(func(d *detector.Detector) { due = d.ProbesDue(now) })
	for _, node := range due {
		h.look(node)
	}
}

// look asks a node directly whether it is there, beside the loop. One look at a time per node.
func (h *Heartbeats) look(node string) {
	if node == h.Name() || h.probing[node] {
		return
	}
	h.probing[node] = true
	limit := h.Params().Silence / 4
	h.Go(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		_, err := member.Ask[[]byte](ctx, h.Member, node, Ping, nil)
		answer := detector.Answered
		switch {
		case errors.Is(err, syscall.ECONNREFUSED):
			answer = detector.Refused
		case err != nil:
			answer = detector.TimedOut
		}
		h.Detector(func(d *detector.Detector) { d.Probe(node, answer, h.Now()) })
		h.OnLoop(func() { delete(h.probing, node) })
	})
}
