package state

import (
	"slices"
	"time"
)

// A Work says who has put a group or a node into a state that lasts, and until when it should. No decision reads it.
type Work struct {
	Kind  WorkKind  `json:"kind"`
	By    string    `json:"by"`
	Since time.Time `json:"since"`
	Until time.Time `json:"until,omitzero"`
}

// A WorkKind is such a state.
type WorkKind string

const (
	WorkSuspended WorkKind = "suspended"
	WorkUnmanaged WorkKind = "unmanaged"
	WorkOffline   WorkKind = "offline"
	WorkMoved     WorkKind = "moved"
	WorkStopped   WorkKind = "stopped" // a node's cluster services
)

// Sign names the person behind a command. An anonymous one leaves no Work, and neither does any while the log must stay
// readable for the last release.
func (s *State) Sign(c *Command, by string, anonymous bool) *Command {
	c.By, c.Signed = by, !anonymous && s.Upgraded() || !c.Until.IsZero()
	return c
}

// signed ends an event that would not name the person otherwise.
func (t *tx) signed() string {
	if !t.e.Command.Signed {
		return ""
	}
	return ": asked by " + t.by()
}

// fitWorks notes the work that a command begins, and forgets what has ended among the things that it has changed.
func (t *tx) fitWorks(c *Command) {
	if c.Signed {
		t.noteWork(c)
	}
	for name := range t.ownGroup {
		if g := t.s.Groups[name]; g != nil && len(g.Works) > 0 {
			g.Works = lasting(g.Works, g.shows)
		}
	}
	for name := range t.ownNode {
		if n := t.s.Nodes[name]; n != nil && len(n.Works) > 0 {
			n.Works = lasting(n.Works, n.shows)
		}
	}
}

func (t *tx) noteWork(c *Command) {
	w, group := Work{By: bounded(c.By), Since: c.At, Until: c.Until}, ""
	switch {
	case c.SuspendGroup != nil:
		w.Kind, group = WorkSuspended, c.SuspendGroup.Group
	case c.UnmanageGroup != nil:
		w.Kind, group = WorkUnmanaged, c.UnmanageGroup.Group
	case c.OfflineGroup != nil:
		w.Kind, group = WorkOffline, c.OfflineGroup.Group
	case c.MoveGroup != nil:
		w.Kind, group = WorkMoved, c.MoveGroup.Group
	case c.OnlineGroup != nil:
		w.Kind, group = WorkMoved, c.OnlineGroup.Group
	case c.NodeServices != nil && c.NodeServices.Stop != "":
		w.Kind = WorkStopped
		for name, n := range t.s.Nodes {
			// A stop of all nodes leaves the work on those that were stopped before as it is.
			named := slices.Contains(c.NodeServices.Nodes, name) || len(c.NodeServices.Nodes) == 0 && (t.ownNode[name] || !c.Until.IsZero())
			if named && !t.s.Definition.IsWitness(name) && n.shows(w) {
				t.node(name).Works = []Work{w}
			}
		}
	}
	if g := t.s.Groups[group]; g != nil && g.shows(w) {
		t.group(group).Works = append(lasting(g.Works, func(old Work) bool { return old.Kind != w.Kind }), w)
	}
}

// lasting returns a new list of the works that go on, or nil.
func lasting(list []Work, goesOn func(Work) bool) (out []Work) {
	for _, w := range list {
		if goesOn(w) {
			out = append(out, w)
		}
	}
	return out
}

func (g *Group) shows(w Work) bool {
	switch w.Kind {
	case WorkSuspended:
		return g.Suspended
	case WorkUnmanaged:
		return anyState(g, Unmanaged)
	case WorkOffline:
		return g.Offline || len(g.OfflineOn) > 0
	}
	return g.Override != nil && g.Override.At.Equal(w.Since)
}

func (n *Node) shows(Work) bool { return n.Services != ServicesOn && n.Services != ServicesManual }
