package state

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
)

// EventDecisionsLost says that a member knew decisions which the log lacks.
const EventDecisionsLost = "decisions_lost"

// maxLost is how many lost decisions are listed.
const maxLost = 8

// LostDecisions are those that a member had applied, and that the log lacks because a majority had forgotten them.
type LostDecisions struct {
	Newest []Event `json:"newest,omitempty"` // oldest first
	More   int     `json:"more,omitempty"`   // older ones that are not listed
	// Snapshot names the snapshot on that member which has the definition that was lost, if one was.
	Snapshot string `json:"snapshot,omitempty"`
	// Found is when the log learned of them.
	Found time.Time `json:"found,omitzero"`
}

// Forgotten is what a member knew before it set its log aside.
type Forgotten struct {
	Node       string        `json:"node"`
	Lost       LostDecisions `json:"lost"`
	Generation uint64        `json:"generation,omitempty"`
	// Current has the copies that were current there, by copies.Set.Of.
	Current map[string][]string `json:"current,omitempty"`
	// Booted is a switch: a holder whose node has booted since does not run, so its copy is not preferred.
	Booted bool `json:"booted,omitempty"`
}

// decisive lists the events that record a decision about the definition, a group or its data. The others tell of nodes
// and resources, whose state is found out anew.
var decisive = []string{EventConfiguration, EventStaged, EventExternalStateChange, EventGroupAcquire, EventGroupMove, EventNodeUp, EventNodeDown,
	EventNodeQuarantined, EventMember, EventRepositoryReplaced, EventCertificate, EventGossipKey, copies.EventStale, copies.EventSource, copies.EventDiscard}

// Parted returns the newest events of lost's history that kept's lacks. It returns none if kept has gone on for so long
// that the two cannot be compared. Only the entry and its time count, because versions word their events differently.
func Parted(lost, kept *State) []Event {
	theirs, ours := lost.Events(0), kept.Events(0)
	for i, e := range slices.Backward(theirs) {
		if len(ours) > 0 && ours[0].ID > 1 && e.Index <= ours[0].Index ||
			slices.ContainsFunc(ours, func(o Event) bool { return o.Index == e.Index && o.At.Equal(e.At) }) {
			return theirs[i+1:]
		}
	}
	return theirs
}

// Forgot returns a node's report of a state that the log, which has led to kept, has parted from.
func Forgot(node string, lost, kept *State) *Forgotten {
	events := slices.DeleteFunc(Parted(lost, kept), func(e Event) bool { return !slices.Contains(decisive, e.Name) })
	more := max(0, len(events)-maxLost)
	f := &Forgotten{Node: node, Lost: LostDecisions{Newest: events[more:], More: more}, Generation: lost.Generation, Booted: kept.Upgraded()}
	for name, g := range lost.Groups {
		if g.Copies == nil {
			continue
		}
		// While no copy was left behind or restored, each that the log calls current has had all writes.
		changed := slices.ContainsFunc(events, func(e Event) bool {
			return e.Group == name && (e.Name == copies.EventStale || e.Name == copies.EventSource)
		})
		current := g.Copies.Current
		if whole := slices.DeleteFunc(slices.Clone(current), func(n string) bool { return n != node && forgot(n, lost, kept) }); len(whole) > 0 {
			changed, current = changed || len(whole) < len(current), whole
		}
		if changed {
			f.Current = copyMap(f.Current)
			f.Current[g.Copies.Of] = current
		}
	}
	return f
}

// forgot reports whether a node has booted into the kept history without a word of the lost one. Its machine may then be
// one of those that were restored, and its copy with it.
func forgot(node string, lost, kept *State) bool {
	then, now := lost.Nodes[node], kept.Nodes[node]
	return then != nil && now != nil && now.Forgotten == nil && now.BootID != then.BootID && !slices.Contains(then.OldBoots, now.BootID)
}

// Disowned returns the report with which a marked node that was restored gives up its standby copies, or nil if it has none
// that count as current. Cold does that only if the leader has heard of the restore in time. A last primary's copy stays,
// so that restored nodes cannot give up all copies between them.
func Disowned(v *State, node string) (f *Forgotten) {
	if n := v.Nodes[node]; n == nil || n.Unaccounted == nil {
		return nil // a start could overtake the report
	}
	for name, g := range v.Groups {
		if c := g.Copies; c != nil && c.IsCurrent(node) && c.Primary != node && c.IsCurrent(c.Primary) && !v.Instance(name, node).Held {
			if f == nil {
				f = &Forgotten{Node: node, Current: map[string][]string{}}
			}
			f.Current[c.Of] = without(c.Current, node)
		}
	}
	return f
}

// forgotten never sets or clears Instance.Held: the node has stopped its groups before it set its log aside.
func (t *tx) forgotten(c *Forgotten) {
	if t.s.Nodes[c.Node] == nil {
		t.refuse("there is no node %s in the definition", c.Node)
		return
	}
	t.issued(c.Generation)
	if count := len(c.Lost.Newest); count > 0 {
		lost := c.Lost
		lost.Newest, lost.Found = slices.Clone(lost.Newest[max(0, count-maxLost):]), t.at()
		t.node(c.Node).Forgotten = &lost
		t.event(EventDecisionsLost, c.Node, "", "the cluster has gone back to an older state, and lacks decisions that node %s knew", c.Node)
		for _, e := range lost.Newest {
			t.event(EventDecisionsLost, c.Node, e.Group, "lost: %s (%s)", e.Sentence, e.At.UTC().Format(time.RFC3339))
		}
	}
	for _, name := range t.s.GroupNames() {
		if set := t.s.Groups[name].Copies; set != nil && len(c.Current[set.Of]) > 0 {
			facts := copyFacts(t, t.s.definition(name))
			if h := facts.Holder; c.Booted && h.Node != "" && h.Incarnation != t.s.Nodes[h.Node].Incarnation {
				facts.Holder = copies.Sender{}
			}
			changeCopies(t, name, set.Reconcile(c.Current[set.Of], facts))
		}
	}
}
