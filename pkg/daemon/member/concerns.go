package member

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// inheritFor is how long the concerns of an earlier daemon or leader stay in the log until their source reports on this
// node. Dropping them at once would show "All is well" after every restart, until the first check has run.
const inheritFor = 30 * time.Second

// Concerns keeps the log up to date with the failures that the parts of this daemon know of.
type Concerns struct {
	m *Member

	mu    sync.Mutex
	lists map[source]ownList

	// Accessed only from the loop: when this daemon, and its current term, could first report.
	joined, leads lease.Instant
	term          *Term
}

type source struct {
	name    string
	cluster bool
}

type ownList struct {
	concerns []concern.Concern
	since    time.Time
}

// Raise replaces this node's concerns from one source; nil clears them. It never blocks.
func (c *Concerns) Raise(name string, list []concern.Concern) { c.set(source{name, false}, list) }

// RaiseForCluster is like Raise, for concerns of the whole cluster. Only the leader's list counts.
func (c *Concerns) RaiseForCluster(name string, list []concern.Concern) {
	c.set(source{name, true}, list)
}

func (c *Concerns) set(s source, list []concern.Concern) {
	list = maskedConcerns(list)
	c.mu.Lock()
	changed := !slices.Equal(c.lists[s].concerns, list)
	if _, known := c.lists[s]; changed || !known {
		c.lists[s] = ownList{list, c.m.Wall()}
	}
	c.mu.Unlock()
	if changed {
		c.m.OnLoop(func() {})
	}
}

// All lists the concerns to show: those in the log, and this node's own even if the log does not have them. Concerns
// of dead nodes and of groups that were deleted are left out.
func (c *Concerns) All(view *state.State) []concern.Raised {
	board := view.Concerns.OfNodes(func(node string) bool { return view.Node(node) != nil && view.Node(node).Dead == nil })
	forCluster := c.m.Term() != nil // a follower trusts the leader's list
	c.mu.Lock()
	defer c.mu.Unlock()
	for s, l := range c.lists {
		if node := c.nodeOf(s); (!s.cluster || forCluster) && !slices.Equal(board.From(node, s.name), l.concerns) {
			board, _, _ = board.Replace(node, s.name, l.concerns, l.since)
		}
	}
	return slices.DeleteFunc(board, func(r concern.Raised) bool { return r.Group != "" && view.Groups[r.Group] == nil })
}

// Send reports each list that differs from the log's. The loop calls it in every pass.
func (c *Concerns) Send(view *state.State, now lease.Instant) {
	incarnation := c.m.Incarnation(view)
	if c.m.Leader() == "" {
		return
	}
	if incarnation == 0 {
		c.sendOfBoot(view)
		return
	}
	c.joined = cmp.Or(c.joined, now)
	if t := c.m.Term(); t != c.term {
		c.term, c.leads = t, now
	}
	for s, list := range c.wanted(view, now) {
		if s.cluster && c.term == nil || slices.Equal(view.Concerns.From(c.nodeOf(s), s.name), list) {
			continue
		}
		c.m.Once("concerns/"+c.nodeOf(s)+"/"+s.name, &state.Command{Concerns: &concern.Report{
			Node: c.m.Name(), Incarnation: incarnation, Source: s.name, Cluster: s.cluster, List: list}})
	}
}

// sendOfBoot reports what keeps this boot from being introduced. Otherwise the others would show the groups of the
// earlier boot as running meanwhile.
func (c *Concerns) sendOfBoot(view *state.State) {
	c.mu.Lock()
	list := c.lists[source{name: concern.BootSource}].concerns
	c.mu.Unlock()
	if n := view.Node(c.m.Name()); n.Alive() && len(list) > 0 && !slices.Equal(view.Concerns.From(n.Name, concern.BootSource), list) {
		c.m.Once("concerns/"+n.Name+"/"+concern.BootSource, &state.Command{Concerns: &concern.Report{
			Node: n.Name, Incarnation: n.Incarnation, Source: concern.BootSource, List: list}})
	}
}

// wanted returns the concerns that the log should have from each source on this node that has any, here or there.
func (c *Concerns) wanted(view *state.State, now lease.Instant) map[source][]concern.Concern {
	out := map[source][]concern.Concern{}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range view.Concerns {
		s, since := source{r.Source, r.Node == ""}, c.joined
		if s.cluster {
			since = c.leads
		}
		if _, known := c.lists[s]; r.Node == c.nodeOf(s) && (known || now.Sub(since) >= inheritFor) {
			out[s] = nil
		}
	}
	for s, l := range c.lists {
		if len(l.concerns) > 0 {
			out[s] = l.concerns
		}
	}
	return out
}

func (c *Concerns) nodeOf(s source) string {
	if s.cluster {
		return ""
	}
	return c.m.Name()
}
