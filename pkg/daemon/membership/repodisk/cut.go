package repodisk

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk/voter"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
)

// This file tracks a cut of the networks, and applies the rules of split.go.

const (
	// A ruling must hold for this long before the vote moves. Later in a cut it must hold longer: when a network comes
	// back, one node hears the router a moment before the other, and before they hear each other.
	firstDwell = 200 * time.Millisecond
	laterDwell = 2 * time.Second
	youngCut   = 4 * time.Second
	// giveAgain is the pause between two moves of the vote by one node in one cut.
	giveAgain = 5 * time.Second
	// renewTime is enough for an election and a grant on the voter's host.
	renewTime = 2 * time.Second
)

// A cut is this node's state during a loss of the networks. It belongs to the disk goroutine, except for its atomics.
type cut struct {
	*Volume

	apart    atomic.Bool // this node does not hear the other voting node
	misses   atomic.Bool // it has not for half as long, or the nodes are apart
	parted   atomic.Bool // since is set
	wins     atomic.Bool // the vote should be here
	renewing atomic.Bool // what Bears returns

	passed atomic.Pointer[scheduler.StopCase] // why this node hands its groups over in this cut; nil if it does not

	since    lease.Instant // when the two nodes lost each other; 0 if they have not
	live     bool          // they have, but the other node's heartbeat continues
	reach    map[string]repository.Reach
	ruled    ruling
	ruledAt  lease.Instant // when ruled.vote last changed
	gaveAt   lease.Instant
	keptAt   lease.Instant // see renewsFirst
	hurried  bool
	outvoted bool // see side

	// spared is when the patience last ran out while handing over was pointless. The patience restarts from there.
	spared    lease.Instant
	tolerates bool // grants by mail only renew the lease: this node does not hand its groups over yet
}

// otherVoter returns the other node if two nodes and the repository vote, and "" otherwise.
func otherVoter(servers []consensus.Server, self string) string {
	var nodes []string
	volume := false
	for _, s := range servers {
		switch {
		case !s.Voter:
		case member.IsRepository(s.ID):
			volume = true
		default:
			nodes = append(nodes, member.NodeOf(s.ID))
		}
	}
	if own := slices.Index(nodes, self); volume && len(nodes) == 2 && own >= 0 {
		return nodes[1-own]
	}
	return ""
}

// follow is called before each poll of the volume.
func (c *cut) follow() {
	f, now := c.disk.facts.Load(), c.Now()
	if f == nil || f.unaware {
		return
	}
	beat, seen := c.disk.beatOf(f.other)
	age := now.Sub(beat.at)
	c.notice(f.other, seen && age < 3*Rest, &beat.beat, now)
	if !c.misses.Load() {
		c.hurried = false
	} else if !c.hurried && (!seen || age > c.Params().Silence/2) && state.Tolerance(c.View(), c.Name()) > 0 {
		// The election of three nodes begins before the leader counts as lost, and so must the claim that two need for it.
		c.hurried = true
		c.order(voter.Waiting, voter.Proc.Hurry)
	}
	if c.since == 0 && !c.cutOff() { // the normal case, which must be cheap
		c.ruled, c.tolerates = ruling{}, true
		c.wins.Store(false)
		c.passed.Store(nil)
		return
	}

	tolerance := state.Tolerance(c.View(), c.Name())
	r := ruling{keep: patience(tolerance)}
	if c.since != 0 {
		var other side
		if seen && age < max(2*c.Params().Silence, Rest) {
			other = sideOf(beat.beat)
		}
		r = rule(side{groups: len(f.held) > 0, networks: c.networks(f), outvoted: c.outvoted}, other, tolerance, c.Params().Soft)
		c.outvoted = r.vote != here && (c.outvoted || other.spoke && c.hosts(f.other))
	}
	if r.vote != c.ruled.vote {
		c.ruledAt, c.keptAt = now, 0
	}
	c.ruled = r
	c.wins.Store(r.vote == here)
	if r.vote == there && !c.renewsFirst(f, tolerance, now) {
		c.giveVote(f.other, now)
	}
	c.tolerate(r.keep, tolerance, c.hasRefuge(f), now)
}

// notice detects whether the two nodes have lost each other. It is enough that one says so, because a cut may be
// one-way.
func (c *cut) notice(other string, beats bool, says *repository.Beat, now lease.Instant) {
	var silent time.Duration
	heard := false
	if other != "" {
		c.Detector(func(d *detector.Detector) { silent, heard = d.Silent(other, now) })
		if !heard {
			silent = now.Sub(c.disk.began) - askAfter
		}
	}
	apart := silent > c.Params().Silence || other != "" && c.starves(now)
	c.apart.Store(apart)
	switch {
	case !apart && (!beats || !says.Apart):
		c.since, c.reach, c.gaveAt, c.outvoted = 0, nil, 0, false
	case c.since == 0:
		c.since = now.Add(-max(silent, c.Params().Silence))
	}
	c.parted.Store(c.since != 0)
	c.misses.Store(c.since != 0 || silent > c.Params().Silence/2)
	if live := c.since != 0 && beats; live != c.live {
		c.live = live
		c.needs.Probes.Apart(live)
	}
	if c.since != 0 {
		c.reach = c.needs.Probes.Reach(c.since)
		if !heard && beats {
			// A daemon that started in the cut knows nothing of the time before. The other node shows that targets answer.
			for _, network := range sideOf(*says).reachedOf(c.needs.Probes.Unanswered()) {
				c.reach[network] = repository.Missed
			}
		}
	}
}

// farFromLeader reports whether the way to the leader is cut, bad or slow. If the vote runs here, each lease crosses that
// way twice. It is safe for concurrent use.
func (c *cut) farFromLeader() bool {
	leader := c.Leader()
	ago, heard := c.LastContact() // the detector learns of heartbeats only with the loop's next pass
	misses := c.parted.Load() || c.misses.Load() && (!heard || leader == "" || ago > c.Params().Silence/2)
	return misses || c.View().Concerns.BlamesLinkOf(leader) || c.RoundTrip(leader) > c.Params().MaxAge
}

// starves reports whether this node holds groups and gets no grants, which counts as a cut even if the other node is
// heard: a firewall there may block only the vote. The rest of the tolerance is the time to move the vote here.
func (c *cut) starves(now lease.Instant) bool {
	if !c.cutOff() {
		return false
	}
	f, tolerance := c.disk.facts.Load(), state.Tolerance(c.View(), c.Name())
	return f != nil && len(f.held) > 0 && tolerance > 0 && now.Sub(lease.Instant(c.disk.lastNet.Load())) > tolerance*2/5
}

// networks returns this node's networks for its heartbeat. In a cut, a node that cannot write its log calls them lost. It
// is no majority even with the vote, so both nodes then send the vote to the other one.
func (c *cut) networks(f *diskFacts) []repository.Network {
	useless := c.since != 0 && c.needs.StateStalls != nil && c.needs.StateStalls()
	if len(c.reach) == 0 && !useless {
		return f.networks
	}
	out := slices.Clone(f.networks)
	for i := range out {
		out[i].Targets, out[i].Up = c.reach[out[i].Name], out[i].Up && !useless
	}
	return out
}

// renewsFirst reports whether this node keeps the vote for a moment, to grant itself a lease. Its groups would not
// outlast another move of the vote and another election.
func (c *cut) renewsFirst(f *diskFacts, tolerance time.Duration, now lease.Instant) bool {
	stale := len(f.held) > 0 && tolerance > 0 && now.Sub(lease.Instant(c.disk.lastAsked.Load())) > c.Params().Soft/3
	if !stale || !c.hosts(c.Name()) {
		c.keptAt = 0
		return false
	}
	c.keptAt = cmp.Or(c.keptAt, now)
	return now.Sub(c.keptAt) < renewTime
}

// giveVote hands the voter to the other node if it runs here.
func (c *cut) giveVote(to string, now lease.Instant) {
	dwell := firstDwell
	if c.ruledAt.Sub(c.since) > youngCut {
		dwell = laterDwell
	}
	if now.Sub(c.ruledAt) < dwell || c.gaveAt != 0 && now.Sub(c.gaveAt) < giveAgain {
		return
	}
	if c.order(voter.Running, func(p voter.Proc) { p.HandOver(to) }) {
		c.gaveAt = now
		c.Log().Warn("the nodes do not hear each other; moving the repository voter to the other node", "to", to, "why", c.ruled.why)
	}
}

// hosts reports whether this node's voter process sees the vote on that node.
func (c *cut) hosts(node string) bool {
	for _, run := range c.repo.running() {
		if rep := run.report.Load(); rep != nil && rep.Host == node {
			return true
		}
	}
	return false
}

// order sends an order to this node's voter processes that are in the given state, and reports whether there were any.
func (c *cut) order(in string, give func(voter.Proc)) (given bool) {
	for _, run := range c.repo.running() {
		if rep := run.report.Load(); rep != nil && rep.State == in {
			given = true
			c.Go(func(context.Context) { give(run.proc) })
		}
	}
	return given
}

// hasRefuge reports whether another node was ready for one of this node's groups when the log last arrived.
// What the log said about a leader that has booted since does not count against it.
func (c *cut) hasRefuge(f *diskFacts) bool {
	leader := c.mailLeader()
	if b, seen := c.disk.beatOf(leader); seen {
		if n := c.View().Node(leader); n == nil || n.Incarnation != b.beat.Incarnation {
			return true
		}
	}
	for _, h := range f.held {
		if scheduler.Refuge(c.View(), h.Group, c.Name(), true) != "" {
			return true
		}
	}
	return len(f.held) == 0
}

// tolerate decides whether this node still keeps its groups when it gets grants by mail.
func (c *cut) tolerate(keep, tolerance time.Duration, refuge bool, now lease.Instant) {
	from := lease.Instant(c.disk.lastNet.Load())
	if c.since != 0 {
		from = min(from, c.since) // the voter's host still gets grants for a while after the cut
	}
	lasted, usual := now.Sub(from), patience(tolerance)
	// After a general outage the ports come back one by one, and the last node must not count as cut off at once.
	pointless := keep >= longPatience && keep > usual && lasted < keep
	if lasted > tolerance && (pointless || c.mailLeader() == "") {
		c.spared = now
	}
	// The other node may have been repaired since the cut, and this one would not learn of it.
	harm := scheduler.StopCase{Holds: true, Lasted: lasted, Patience: keep, Refuge: refuge || lasted >= longPatience}
	c.tolerates = !harm.Passes() || c.spared > from && now.Sub(c.spared) < usual
	if !c.tolerates {
		c.passed.CompareAndSwap(nil, &harm)
	}
}

// withEvidence adds the reason to the report of a release that the cut has caused. No other event can give it, because
// the leader has not decided that release.
func (c *cut) withEvidence(command *state.Command) *state.Command {
	harm, view, out, report := c.passed.Load(), c.View(), *command, *command.Report
	if harm == nil || report.Outcome != state.OutcomeReleased || view.Instance(report.Group, c.Name()).State != state.Online {
		return command
	}
	evidence := "; this has lasted for " + harm.Lasted.Round(time.Second).String() + ", but no node is known to be ready"
	if to := scheduler.Refuge(view, report.Group, c.Name(), true); to != "" {
		evidence = harm.Evidence(to)
	}
	report.Sentence += " (" + c.Name() + " is cut off from the networks" + evidence + ")"
	out.Report = &report
	return &out
}
