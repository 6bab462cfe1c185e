package state

import (
	"time"
)

// A Turn lets one owner take one machine out for maintenance. The cluster has at most one, and only EndTurn or the
// node's removal ends it: neither a boot nor a silence says that the work on the machine is over.
//
// It only keeps those apart who ask for it. No lease, proof or placement reads it, so it cannot give a group two holders.
type Turn struct {
	Node  string    `json:"node"`
	Owner string    `json:"owner"`
	Since time.Time `json:"since"`
}

// TakeTurn gives the turn to an owner. It is refused while there is another, unless Replaces names that one's owner.
type TakeTurn struct {
	Node     string `json:"node"`
	Owner    string `json:"owner"`
	Replaces string `json:"replaces,omitempty"`
}

// EndTurn ends the turn if it is still this one, so that a late command cannot end the next.
type EndTurn struct {
	Node  string `json:"node"`
	Owner string `json:"owner"`
}

// Is reports whether there is a turn, and it is this one.
func (t *Turn) Is(node, owner string) bool { return t != nil && t.Node == node && t.Owner == owner }

// Obstacle says whose turn it is, and how to end it.
func (t *Turn) Obstacle() string {
	return t.Owner + " has the turn for the maintenance of " + t.Node + ". Wait for its end. If that work is over, run: clmgr stop turn " + t.Node
}

// RefusesTurn returns why the log would refuse the command, or "".
func (s *State) RefusesTurn(c *TakeTurn) string {
	switch {
	case s.Nodes[c.Node] == nil:
		return "there is no node " + bounded(c.Node) + " in the definition"
	case c.Owner == "" || c.Owner != bounded(c.Owner):
		return "a turn needs the short name of its owner"
	case s.Turn != nil && !s.Turn.Is(c.Node, c.Owner) && s.Turn.Owner != c.Replaces:
		return s.Turn.Obstacle()
	}
	return ""
}

func takeTurn(t *tx, c *TakeTurn) {
	if why := t.s.RefusesTurn(c); why != "" {
		t.refuse("%s", why)
	} else if !t.s.Turn.Is(c.Node, c.Owner) {
		t.s.Turn = &Turn{Node: c.Node, Owner: c.Owner, Since: t.at()}
		t.event(EventUpdateProgress, c.Node, "", "%s has the turn for the maintenance of %s", c.Owner, c.Node)
	}
}

func endTurn(t *tx, c *EndTurn) {
	if t.s.Turn.Is(c.Node, c.Owner) {
		t.s.Turn = nil
		t.event(EventUpdateProgress, c.Node, "", "the turn of %s for the maintenance of %s was ended by %s", c.Owner, c.Node, t.by())
	}
}

// fitTurn ends the turn of a node that is no longer in the definition.
func fitTurn(t *tx) {
	if turn := t.s.Turn; turn != nil && t.s.Nodes[turn.Node] == nil {
		endTurn(t, &EndTurn{Node: turn.Node, Owner: turn.Owner})
	}
}
