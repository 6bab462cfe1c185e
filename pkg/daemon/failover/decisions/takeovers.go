package decisions

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/leader"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// The leader times the phases of each takeover, so that users see where their seconds went. Only its own clock counts,
// because the clocks of two nodes may differ by more than a phase lasts. These times decide nothing.

const (
	// givenUp is how long no group of a takeover may be starting before the rest counts as left offline. A node that is
	// heard again has as long to say that it has booted meanwhile.
	givenUp = 30 * time.Second
	// tellEvery is the time between two reports of a takeover that goes on.
	tellEvery = 2 * time.Second
)

// A takeover is the way of a silent node's groups to other nodes.
type takeover struct {
	node        string
	incarnation uint64
	// Each of its groups is in one of these.
	waiting, online, left []string
	proof                 string

	// When the node was last heard, and when each phase ended. A phase that has not ended has 0.
	heard, noticed, elected, proven, committed, started lease.Instant
	// When the takeover last made progress, when it was last reported, and since when the node is heard again.
	moved, told, found lease.Instant
	at                 time.Time     // heard, by the wall clock; it identifies the takeover
	unsteady           time.Duration // how long before that the node was first lost, or stopped a group
	unseen             bool          // this daemon was not there when the node fell silent
}

// beginTakeovers starts timing for each node that has groups, and is lost in the log or in these findings.
func (ds *Decisions) beginTakeovers(led *Lead, view *state.State, found []leader.Proposal, now lease.Instant) {
	for name, n := range view.Nodes {
		finds := func(p leader.Proposal) bool { return p.Command.NodeLost != nil && p.Command.NodeLost.Node == name }
		if t := led.takeovers[name]; t != nil && (t.found == 0 || t.proven != 0) || n.Dead != nil || n.Lost == nil && !slices.ContainsFunc(found, finds) {
			continue
		}
		if t := ds.newTakeover(led, view, name, now); t != nil {
			led.takeovers[name] = t
		}
	}
}

// newTakeover dates the first phases. It returns nil if the node has no groups.
func (ds *Decisions) newTakeover(led *Lead, view *state.State, name string, now lease.Instant) *takeover {
	n := view.Node(name)
	var silent time.Duration
	var known bool
	ds.Detector(func(d *detector.Detector) { silent, known = d.Silent(name, now) })
	unseen := !known || name == ds.Name()
	s := ds.silences[name]
	inherited := s != nil && s.lost && s.latest < led.Began // an earlier leader has missed it
	if inherited {
		// Followers seldom hear each other, but that leader had waited for about one silence.
		if most := now.Sub(s.latest) + ds.Params().Silence; !known || silent > most {
			silent = most
		}
	} else if !known {
		silent = now.Sub(led.Began)
	}
	silent = max(silent, ds.withoutLease(led, lease.Subject{Node: name, Incarnation: n.Incarnation}, silent, now))
	t := &takeover{node: name, incarnation: n.Incarnation, heard: now.Add(-silent), noticed: now, elected: now, at: ds.Wall().Add(-silent)}
	if t.waiting, t.unseen = t.movable(view), unseen; len(t.waiting) == 0 {
		return nil
	}
	if led.Began > t.heard { // the cluster has had no leader since
		t.noticed, t.elected = min(max(ds.needs.Heartbeats.LeaderMissed(), t.heard), led.Began), led.Began
	}
	if inherited {
		t.noticed = max(min(t.noticed, s.latest), t.heard)
	}
	if t.unsteady = t.stoppedBefore(view); s != nil {
		t.unsteady = max(t.unsteady, t.heard.Sub(s.first))
	}
	return t
}

// stoppedBefore returns how long before its silence the node stopped one of the groups, if that was lately. It does so
// when a bad link costs it its lease, and may then be given the group again.
func (t *takeover) stoppedBefore(view *state.State) (longest time.Duration) {
	for _, e := range view.Events(0) {
		if ago := t.at.Sub(e.At); e.Name == state.EventGroupRelease && e.Node == t.node && ago <= givenUp && slices.Contains(t.waiting, e.Group) {
			longest = max(longest, ago)
		}
	}
	return longest
}

// withoutLease returns how long a node has had no grant if it was heard long after the last one, and otherwise 0. Single
// packets may cross a link that is of no use any more.
func (ds *Decisions) withoutLease(led *Lead, s lease.Subject, silent time.Duration, now lease.Instant) time.Duration {
	led.Mu.Lock()
	defer led.Mu.Unlock()
	if last := led.Grants.LastGrant(s); last != 0 && now.Sub(last) > silent+ds.Params().Renew+ds.Params().Silence {
		return now.Sub(last)
	}
	return 0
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
		n := view.Node(name)
		if n != nil && t.proven == 0 && !led.proposing && n.Lost == nil && n.Dead == nil && n.Incarnation == t.incarnation {
			t.found, t.waiting = cmp.Or(t.found, now), t.movable(view) // a group that leaves it now is only moved
		} else {
			t.follow(view, now)
		}
		switch {
		case t.proven == 0:
			if n == nil || len(t.waiting) == 0 || t.found != 0 && n.Incarnation == t.incarnation && now.Sub(t.found) > givenUp {
				delete(led.takeovers, name)
			}
		case len(t.waiting) == 0 || now.Sub(t.moved) > givenUp:
			t.left, t.waiting = append(t.left, t.waiting...), nil
			delete(led.takeovers, name)
			ds.needs.TookOver(t.report(ds.Name()))
		case now.Sub(max(t.told, t.proven)) >= tellEvery:
			t.told = now
			ds.needs.TookOver(t.report(ds.Name()))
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
		if g.Phase == state.PhaseError { // a later start follows a repair, whose time is not the cluster's
			t.left = append(t.left, group)
			return true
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

func (t *takeover) report(leader string) api.Takeover {
	between := func(from, to lease.Instant) float64 {
		return float64(to.Sub(from).Round(time.Millisecond).Milliseconds()) / 1000
	}
	out := api.Takeover{Node: t.node, At: t.at, Unseen: t.unseen, Leader: leader, Proof: t.proof, Groups: slices.Sorted(slices.Values(t.online)),
		Left: slices.Clone(t.left), Waiting: slices.Clone(t.waiting), UnsteadySeconds: between(t.heard.Add(-t.unsteady), t.heard),
		Phases: []api.Phase{{Name: api.PhaseNoticing, Seconds: between(t.heard, t.noticed)}, {Name: api.PhaseElection, Seconds: between(t.noticed, t.elected)},
			{Name: api.PhaseProof, Seconds: between(t.elected, t.proven)}}}
	if t.started != 0 {
		out.Phases = append(out.Phases, api.Phase{Name: api.PhaseCommit, Seconds: between(t.proven, t.committed)},
			api.Phase{Name: api.PhaseStart, Seconds: between(t.committed, t.started)})
	}
	return out
}
