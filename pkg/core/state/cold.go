package state

import (
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/era"
)

// The log of a new era (package era) may come from restored snapshots, and lack starts that an earlier leader decided.
// So what it says of the nodes proves nothing until each is accounted for, and no group starts meanwhile. Such a start
// needed a lease from a majority, so it has ended one lease after the first term of the era began, unless its node is
// granted again. A node that is granted says itself what it runs.

// EventRestored says that an era has begun with a restored voter, and EventNodeAbsent that the cluster no longer
// waits for a node's account, because that node can run nothing.
const (
	EventRestored   = "state_restored"
	EventNodeAbsent = "node_absent"
)

// Unaccounted says that a node may run groups which the log does not give it.
type Unaccounted struct {
	Since time.Time `json:"since"`
	// Lease is how long after its last grant it may do so.
	Lease time.Duration `json:"lease"`
	// Groups are those that the node itself has named. While there are none, it may be any.
	Groups []string `json:"groups,omitempty"`
	// Restored means that it is the only node that was found to be restored. Its first account ends that.
	Restored bool `json:"restored,omitempty"`
}

// Cold is a leader's first command in a new era. It lists the nodes as unaccounted for.
type Cold struct {
	Nodes []string `json:"nodes"`
	// Restored names the voters that have found their own state to be older than it should be. Only such evidence makes
	// replicated data wait for an absent node, or every loss of power would.
	Restored []string `json:"restored,omitempty"`
}

// An Account is the report of an unaccounted node on what it may run.
type Account struct {
	Node string `json:"node"`
	Era  uint64 `json:"era"`
	// Runs lists each group that may run on the node, or may start there without another word from the leader. Serves
	// lists those that are known to run.
	Runs   []string `json:"runs,omitempty"`
	Serves []string `json:"serves,omitempty"`
	Arming string   `json:"arming,omitempty"` // of its deadman; empty if that is disarmed
	// Generation is the highest of the node's tombstones, which the log must not issue again.
	Generation uint64 `json:"generation,omitempty"`
	// Isolated means that the log does not reach the node, which may therefore know more about the copies.
	Isolated bool `json:"isolated,omitempty"`
}

// Absent is the leader's finding that an unaccounted node runs nothing, because no lease is left.
type Absent struct {
	Node     string `json:"node"`
	Sentence string `json:"sentence"`
}

// NeedsCold reports whether a leader of the term must commit Cold before anything starts.
func (s *State) NeedsCold(term uint64) bool { return s.Definition != nil && s.Era != era.Of(term) }

// Awaited lists the nodes that keep a group from starting, in the definition's order. The empty name asks for the nodes
// that may run anything.
func (s *State) Awaited(group string) (nodes []string) {
	for _, n := range s.Nodes {
		if u := n.Unaccounted; u != nil && (len(u.Groups) == 0 || slices.Contains(u.Groups, group)) {
			nodes = append(nodes, n.Name)
		}
	}
	if len(nodes) > 1 {
		nodes = slices.DeleteFunc(s.NodeNames(), func(name string) bool { return !slices.Contains(nodes, name) })
	}
	return nodes
}

// startWaits reports whether a start that the log has decided must wait too, because the group may have been given to
// another node since.
func (s *State) startWaits(group string) bool {
	return len(s.Awaited(group)) > 0 && !s.definition(group).Concurrent()
}

// longestLease returns how long after its last grant the node may run groups under an arming that the log has
// forgotten. The Armed facts show what the cluster's watchdogs add to the definition's timings.
func longestLease(s *State, node string) time.Duration {
	longest := Timings(s, node).Expiry()
	for _, n := range s.Nodes {
		if n.Armed != nil && (n.Name == node || n.Migration == nil) {
			longest = max(longest, n.Armed.Expiry())
		}
	}
	return longest
}

func (t *tx) cold(c *Cold) {
	if t.s.Era == era.Of(t.e.Term) {
		return
	}
	t.s.Era = era.Of(t.e.Term)
	nodes := slices.DeleteFunc(t.s.NodeNames(), func(name string) bool {
		return !slices.Contains(c.Nodes, name) || t.s.Definition.IsWitness(name)
	})
	older := slices.DeleteFunc(slices.Clone(nodes), func(name string) bool { return !slices.Contains(c.Restored, name) })
	for _, name := range nodes {
		t.node(name).Unaccounted = &Unaccounted{Since: t.at(), Lease: longestLease(t.s, name), Restored: slices.Equal(older, []string{name})}
	}
	if len(c.Restored) == 0 {
		return
	}
	restored := strings.Join(c.Restored, " and ")
	t.event(EventRestored, "", "", "the cluster has started with an older state of %s, so it may lack decisions", restored)
	for _, name := range nodes {
		t.each(name, func(d *cluster.ResourceGroup, g *Group) {
			if g.Copies != nil {
				t.group(d.Name).Copies = g.Copies.Await(name)
			}
		})
	}
}

// beyond returns the groups of an account for which the log's own proofs do not cover the node.
func (s *State) beyond(c *Account) []string {
	n := s.Nodes[c.Node]
	var out []string
	for _, group := range c.Runs {
		covered := s.Instance(group, c.Node).Held && (c.Arming == "" || c.Arming == n.Arming)
		if named := n.Unaccounted.Groups; !covered && s.Groups[group] != nil && (len(named) == 0 || slices.Contains(named, group)) {
			out = withSorted(out, group)
		}
	}
	return out
}

// Learns reports whether the account would change anything. A late one can only name more groups, which is ignored.
func (s *State) Learns(c *Account) bool {
	n := s.Nodes[c.Node]
	if n == nil || c.Era != s.Era {
		return false
	}
	if u := n.Unaccounted; u != nil && (len(u.Groups) == 0 || !slices.Equal(u.Groups, s.beyond(c))) {
		return true
	}
	return !c.Isolated && s.AwaitsWord(c.Node)
}

// AwaitsWord reports whether the copies of some group wait for the node.
func (s *State) AwaitsWord(node string) bool {
	for _, g := range s.Groups {
		if g.Copies.Awaits(node) {
			return true
		}
	}
	return false
}

func (t *tx) account(c *Account) {
	if !t.s.Learns(c) {
		return
	}
	t.issued(c.Generation)
	t.each(c.Node, func(d *cluster.ResourceGroup, g *Group) {
		i := t.s.Instance(d.Name, c.Node)
		switch {
		case c.Isolated || !g.Copies.Awaits(c.Node):
		case slices.Contains(c.Serves, d.Name) && i.State == Online && t.s.Current(c.Node, i.Incarnation):
			t.group(d.Name).Copies = g.Copies.Heard(d.Nodes...) // it has served all along, so no other node has
		default:
			t.group(d.Name).Copies = g.Copies.Heard(c.Node)
		}
		if u := t.s.Nodes[c.Node].Unaccounted; u != nil && u.Restored && !slices.Contains(c.Runs, d.Name) {
			changeCopies(t, d.Name, t.s.Groups[d.Name].Copies.Restore(c.Node, copyFacts(t, d)))
		}
	})
	if u := t.s.Nodes[c.Node].Unaccounted; u != nil {
		var left *Unaccounted
		if groups := t.s.beyond(c); len(groups) > 0 {
			left = &Unaccounted{Since: u.Since, Lease: u.Lease, Groups: groups}
		}
		t.setUnaccounted(c.Node, left)
	}
}

// issued makes the log count on from a generation that it has forgotten.
func (t *tx) issued(generation uint64) {
	if generation>>generationBits == t.s.Generation>>generationBits {
		t.s.Generation = max(t.s.Generation, generation)
	}
}

func (t *tx) absent(c *Absent) {
	if n := t.s.Nodes[c.Node]; n != nil && n.Unaccounted != nil {
		t.event(EventNodeAbsent, c.Node, "", "starts no longer wait for node %s: %s", c.Node, c.Sentence)
		t.setUnaccounted(c.Node, nil)
	}
}

// setUnaccounted replaces a node's entry, and grants the locks that have waited for it.
func (t *tx) setUnaccounted(node string, u *Unaccounted) {
	if t.s.Nodes[node].Unaccounted != nil {
		t.node(node).Unaccounted = u
		t.grantLocks()
	}
}
