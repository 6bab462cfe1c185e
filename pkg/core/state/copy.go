package state

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// This file connects package copies, which has the rules. Copies only add a reason to refuse an Acquire. They never set
// or clear Instance.Held, so they cannot let two nodes hold a group.

func applyCopy(t *tx, c *copies.Command) {
	d, g := t.requested(c.Group)
	if d == nil || !c.ByOperator() && t.subject(c.From.Node, c.From.Incarnation, "the word on the copies of group "+c.Group) == nil {
		return
	}
	if !changeCopies(t, d.Name, g.Copies.Apply(c, copyFacts(t, d))) {
		return
	}
	switch {
	case c.Standby != nil:
		t.stopped(c.From.Node)
	case c.Source != nil && !c.Source.Formatted && free(g) && !g.Offline:
		t.group(d.Name).Retry = nil
		t.unmark(d.Name, c.Source.Node)
		t.again(d, PhaseRequest)
	}
}

func stamp(t *tx) copies.Stamp { return copies.Stamp{Index: t.e.Index, At: t.at()} }

func copyFacts(t *tx, d *cluster.ResourceGroup) copies.Facts {
	g := t.s.Groups[d.Name]
	f := copies.Facts{Stamp: stamp(t), By: t.by(), Group: d, Resource: t.s.Definition.Replicated(d), Held: heldNodes(g), Suspended: g.Suspended}
	for _, node := range f.Held {
		if i, n := g.Instances[node], t.s.Nodes[node]; i.State != Unknown {
			f.Holder = copies.Sender{Node: node, Incarnation: i.Incarnation, Generation: i.Generation}
			f.Online = i.State == Online
			f.Doubted = i.Incarnation != n.Incarnation || n.Lost != nil || n.Fencing != nil && n.Fencing.Running || n.Resetting != ""
		}
	}
	return f
}

// changeCopies stores the outcome of a rule, and reports whether it was accepted.
func changeCopies(t *tx, group string, o copies.Outcome) bool {
	if o.Refused != "" {
		t.refuse("%s", o.Refused)
		return false
	}
	if o.Set != t.s.Groups[group].Copies {
		t.group(group).Copies = o.Set
	}
	for _, e := range o.Events {
		t.event(e.Name, e.Node, group, "%s", e.Sentence)
	}
	return true
}

func nameFirstSource(t *tx, d *cluster.ResourceGroup, node string) {
	changeCopies(t, d.Name, t.s.Groups[d.Name].Copies.FirstSource(node, copyFacts(t, d)))
}

func unmanageCopies(t *tx, d *cluster.ResourceGroup, holder string) {
	changeCopies(t, d.Name, t.s.Groups[d.Name].Copies.Unmanage(d.Name, holder, t.at()))
}

func distrustCopies(t *tx, node string, cause copies.Cause) {
	t.each(node, func(d *cluster.ResourceGroup, g *Group) {
		changeCopies(t, d.Name, g.Copies.Distrust(d.Name, node, cause, t.at()))
	})
}

// endStandbys forgets what ends with the node's incarnation.
func endStandbys(t *tx, node string) {
	t.each(node, func(d *cluster.ResourceGroup, g *Group) {
		changeCopies(t, d.Name, copies.Outcome{Set: g.Copies.Ended(node)})
	})
}

// fitCopies stores the sets that a new definition has.
func fitCopies(t *tx, sets map[string]*copies.Set, waiting []string) {
	for _, name := range t.s.GroupNames() {
		changeCopies(t, name, copies.Outcome{Set: sets[name]})
	}
	for _, node := range waiting { // the standby may no longer be defined
		if t.s.Nodes[node] != nil {
			t.stopped(node)
		}
	}
}

// withStandbys lists the nodes whose services are being stopped while a standby is active there.
func withStandbys(s *State) []string {
	return slices.DeleteFunc(s.NodeNames(), func(node string) bool {
		return s.Nodes[node] == nil || s.Nodes[node].Services != ServicesStopping ||
			!slices.ContainsFunc(s.GroupNames(), func(group string) bool { return s.Groups[group].Copies.IsActive(node) })
	})
}

// copiesIn returns a function that finds a group's copies.
func copiesIn(s *State) func(group string) *copies.Set {
	return func(group string) *copies.Set { return s.Groups[group].Copies }
}
