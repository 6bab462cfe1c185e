package state

import (
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Events of conditions.
const (
	EventConditionFailed = "condition_failed"
	EventConditionPassed = "condition_passed"
)

// ConditionState is a node's report that a condition has begun to pass or to fail there.
type ConditionState struct {
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"`
	Condition   string `json:"condition"`
	Passing     bool   `json:"passing"`
	Sentence    string `json:"sentence,omitempty"` // why it fails
	// Version is the State.DefinitionVersion that the node had when it reported. If it is set and no longer the newest,
	// the report is refused, because it may be about a check that has been edited since.
	Version uint64 `json:"version,omitempty"`
	// Applied, if it is set, is the index up to which the node knew the log. A report that a newer one has overtaken is
	// refused.
	Applied uint64 `json:"applied,omitempty"`
}

// A ConditionResult is the last report of one condition on one node.
type ConditionResult struct {
	Passing  bool      `json:"passing"`
	Index    uint64    `json:"index"`
	Since    time.Time `json:"since"`
	Sentence string    `json:"sentence,omitempty"`
}

// applyCondition changes only Node.Conditions and the history, so it cannot affect who holds a group.
func applyCondition(t *tx, c *ConditionState) {
	n := t.subject(c.Node, c.Incarnation, "the state of condition "+c.Condition)
	if n == nil {
		return
	}
	old, known := n.Conditions[c.Condition]
	next := ConditionResult{Passing: c.Passing, Index: t.e.Index, Since: t.at()}
	if !c.Passing {
		next.Sentence = bounded(c.Sentence)
	}
	switch d := t.s.Definition.Condition(c.Condition); {
	case d == nil || !d.Reported():
		t.refuse("there is no condition %s that nodes report", c.Condition)
		return
	case c.Version != 0 && c.Version != t.s.DefinitionVersion:
		t.refuse("the state of condition %s is about version %d of the definition, the newest is %d", c.Condition, c.Version, t.s.DefinitionVersion)
		return
	case c.Applied != 0 && c.Applied < old.Index:
		t.refuse("the state of condition %s on node %s was overtaken by a newer one", c.Condition, c.Node)
		return
	case known && old.Passing == c.Passing: // at most the cause has changed
		next.Index, next.Since = old.Index, old.Since
	case d.StandbyOf != "": // it fails somewhere on any good day, and the copies have their own events
	case !c.Passing:
		t.event(EventConditionFailed, c.Node, "", "condition %s fails on node %s%s", c.Condition, c.Node, colon(c.Sentence))
	case known:
		t.event(EventConditionPassed, c.Node, "", "condition %s passes on node %s again", c.Condition, c.Node)
	}
	w := t.node(c.Node)
	w.Conditions = copyMap(w.Conditions)
	w.Conditions[c.Condition] = next
}

// fitConditions drops the reports that a new definition makes meaningless, and those that their node no longer keeps
// up to date.
func fitConditions(t *tx, old, d *cluster.Definition) {
	for node, n := range t.s.Nodes {
		kept := maps.Clone(n.Conditions)
		maps.DeleteFunc(kept, func(name string, _ ConditionResult) bool {
			return !sameCheck(old.Condition(name), d.Condition(name)) || !slices.ContainsFunc(d.ResourceGroups,
				func(g cluster.ResourceGroup) bool { return g.Has(node) && slices.Contains(g.Conditions, name) })
		})
		if len(kept) < len(n.Conditions) {
			t.node(node).Conditions = kept
		}
	}
}

// Pauses reports whether the node does not check a condition now. A detached script may start a service, which must not
// happen on a node whose cluster services an administrator has stopped.
func (n *Node) Pauses(c *cluster.Condition) bool {
	return c.Detached && (n.Services == ServicesOff || n.Services == ServicesUnmanaged)
}

// dropPausedConditions forgets the reports from before a pause, so that no group is placed by them when it ends.
func dropPausedConditions(t *tx, w *Node) {
	for name := range w.Conditions {
		if c := t.s.Definition.Condition(name); c != nil && w.Pauses(c) {
			w.Conditions = copyMap(w.Conditions)
			delete(w.Conditions, name)
		}
	}
}

// sameCheck reports whether two conditions look at the same thing, however often.
func sameCheck(a, b *cluster.Condition) bool {
	return a != nil && b != nil && a.Owner == b.Owner && a.Script == b.Script && a.Group == b.Group &&
		a.StandbyOf == b.StandbyOf && a.Endpoint() == b.Endpoint() &&
		slices.Equal(a.Processes, b.Processes) && slices.Equal(a.Args, b.Args) && slices.Equal(a.Ping, b.Ping)
}

// ConditionOn returns the status of a condition on a node. It is unknown on a node that is silent or dead or has not
// reported yet, and while the group that it names is starting there. The log does not always know since when a group
// has been in its state; Since is then zero.
func (s *State) ConditionOn(c *cluster.Condition, node string) (r ConditionResult, known bool) {
	n := s.Nodes[node]
	if !n.Alive() || n.Pauses(c) {
		return r, false
	}
	if c.Reported() {
		r, known = n.Conditions[c.Name]
		return r, known
	}
	i := s.Instance(c.Group, node)
	r.Index = i.Since
	switch {
	case i.State == Acquiring, i.State == Unknown, i.Held && i.Incarnation != n.Incarnation:
		return r, false
	case !i.Held || i.State != Online && i.State != Unmanaged:
		r.Sentence = "group " + c.Group + " is " + string(i.State)
	case i.Failed:
		r.Sentence = "an application of group " + c.Group + " has failed"
	}
	for _, name := range slices.Sorted(maps.Keys(i.Apps)) {
		if a := i.Apps[name]; a.Trouble != TroubleUnwatched {
			r.Since, r.Sentence = a.At, "application "+name+" of group "+c.Group+" has failed"
		}
	}
	r.Passing = r.Sentence == ""
	return r, true
}
