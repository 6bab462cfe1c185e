package decisions

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/detector"
	"github.com/holdfast-ha/holdfast/pkg/leader"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// The leader times the phases of each takeover, so that users see where their seconds went. Only its own clock counts,
// because the clocks of two nodes may differ by more than a phase lasts. These times decide nothing.

// givenUp is how long no group of a takeover may be starting before the rest counts as left offline.
const givenUp = 30 * time.Second

// A takeover is the way of a silent node's groups to other nodes.
type takeover struct {
	node        string
	incarnation uint64
	waiting     []string // the groups that are not online again
	online      []string
	proof       string

	// When the node was last heard, and when each phase ended. A phase that has not ended has 0.
	heard, noticed, elected, proven, committed, started lease.Instant
	// moved is when the takeover last made progress.
	moved lease.Instant
}

// beginTakeovers starts timing for each node that has groups, and is lost in the log or in these findings.
func (ds *Decisions) beginTakeovers(led *Lead, view *state.State, found []leader.Proposal, now lease.Instant) {
	for name, n := range view.Nodes {
		finds := func(p leader.Proposal) bool { return p.Command.NodeLost != nil && p.Command.NodeLost.Node == name }
		if led.takeovers[name] != nil || n.Dead != nil || n.Lost == nil && !slices.ContainsFunc(found, finds) {
			continue
		}
		var silent time.Duration
		var known bool
		ds.Detector(func(d *detector.Detector) { silent, known = d.Silent(name, now) })
		t := &takeover{node: name, incarnation: n.Incarnation, heard: now.Add(-silent), noticed: now, elected: now}
		if t.waiting = t.movable(view); !known || len(t.waiting) == 0 {
			continue
		}
		if led.Began > t.heard { // the cluster has had no leader since
			t.noticed, t.elected = min(max(ds.needs.Heartbeats.LeaderMissed(), t.heard), led.Began), led.Began
		}
		led.takeovers[name] = t
	}
}

// movable lists the node's groups that another node could take over.
func (t *takeover) movable(view *state.State) []string {
	return slices.DeleteFunc(view.GroupNames(), func(group string) bool {
		i := view.Instance(group, t.node)
		return !t.holds(&i) || i.State == state.Unmanaged || view.Definition.Group(group).Concurrent()
	})
}

func (t *takeover) holds(i *state.Instance) bool { return i.Held && i.Incarnation == t.incarnation }

// followTakeovers notes the phases that have ended, and reports each takeover that is over.
func (ds *Decisions) followTakeovers(led *Lead, view *state.State, now lease.Instant) {
	for name, t := range led.takeovers {
		t.follow(view, now)
		switch n := view.Node(name); {
		case t.proven == 0:
			if n == nil || !led.proposing && n.Lost == nil && n.Incarnation == t.incarnation { // it was only silent
				delete(led.takeovers, name)
			}
		case len(t.waiting) == 0 || now.Sub(t.moved) > givenUp:
			delete(led.takeovers, name)
			ds.needs.TookOver(t.report(ds.Name(), ds.Wall().Add(-now.Sub(t.heard))))
		}
	}
}

func (t *takeover) follow(view *state.State, now lease.Instant) {
	t.waiting = slices.DeleteFunc(t.waiting, func(group string) bool {
		g := view.Group(group)
		if g == nil {
			return false
		}
		holder, i := g.Holder()
		if holder == t.node && t.holds(i) {
			return false
		}
		if t.proven == 0 {
			t.proven, t.moved, t.proof = now, now, api.ProofReleased
			if n := view.Node(t.node); n != nil && n.Dead != nil {
				t.proof = string(n.Dead.Kind)
			} else if n != nil && n.Incarnation != t.incarnation {
				t.proof = string(state.ProofBoot)
			}
		}
		if i == nil || i.State != state.Acquiring && i.State != state.Online {
			return false
		}
		t.committed, t.moved = cmp.Or(t.committed, now), now
		if i.State == state.Online {
			t.online, t.started = append(t.online, group), now
		}
		return i.State == state.Online
	})
}

func (t *takeover) report(leader string, heard time.Time) api.Takeover {
	between := func(from, to lease.Instant) float64 {
		return float64(to.Sub(from).Round(time.Millisecond).Milliseconds()) / 1000
	}
	out := api.Takeover{Node: t.node, At: heard, Leader: leader, Proof: t.proof, Groups: slices.Sorted(slices.Values(t.online)), Left: t.waiting,
		Phases: []api.Phase{{Name: api.PhaseNoticing, Seconds: between(t.heard, t.noticed)}, {Name: api.PhaseElection, Seconds: between(t.noticed, t.elected)},
			{Name: api.PhaseProof, Seconds: between(t.elected, t.proven)}}}
	if t.started != 0 {
		out.Phases = append(out.Phases, api.Phase{Name: api.PhaseCommit, Seconds: between(t.proven, t.committed)},
			api.Phase{Name: api.PhaseStart, Seconds: between(t.committed, t.started)})
	}
	return out
}
