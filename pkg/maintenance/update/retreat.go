package update

import (
	"slices"
	"time"
)

// A run that must stop first restores the service: it starts the node that it has stopped, and moves the groups that have
// failed to a node that it has not changed. Only then does it count as failed.

// A Move brings a group back to a node.
type Move struct {
	Group string `json:"group"`
	Node  string `json:"node"`
}

// retreatFrom starts the retreat because of a fault.
func (r *Run) retreatFrom(p *Part, f *fault, s *Seen, now time.Time) {
	p.retreat(r.blame(p, f), now)
	if !f.over {
		r.recall(p, f.group, s)
	}
}

// retreat starts the retreat. A node on which the program has failed stays stopped, unless an operator has run groups
// there since.
func (p *Part) retreat(why string, now time.Time) {
	if p.Step == Leaving && p.Touched && len(p.Left) == 0 {
		p.fail(why)
		return
	}
	p.Retreat, p.Failed = why, ""
	p.to(p.Step, now)
}

// recall records that the group should move back, if there is a node for it.
func (r *Run) recall(p *Part, g *Group, s *Seen) {
	if g.Concurrent || slices.ContainsFunc(p.Moves, func(m Move) bool { return m.Group == g.Name }) {
		return
	}
	if node := r.refuge(p, g, s); node != "" {
		p.Moves = append(p.Moves, Move{g.Name, node})
	}
}

// refuge returns where a failed group should run: the node that it has just left, or else one without the update.
func (r *Run) refuge(p *Part, g *Group, s *Seen) string {
	if p.Step == Leaving && p.left(g) {
		return p.Node
	}
	best := ""
	for _, node := range g.Nodes {
		_, failed := g.Marks[node]
		switch {
		case failed || slices.Contains(g.On, node) || !s.Nodes[node].Up && (p.Step != Leaving || node != p.Node):
		case !r.updated(node):
			return node
		case best == "" && node != p.Node:
			best = node
		}
	}
	return best
}

// Due lists the moves that have not been requested yet. A placement by an operator is left alone.
func (p *Part) Due(s *Seen) []Move {
	return slices.DeleteFunc(slices.Clone(p.Moves), func(m Move) bool {
		g := s.group(m.Group)
		return g == nil || g.Offline || g.Exempt || g.Placed || slices.Contains(g.On, m.Node)
	})
}

func (r *Run) goBack(p *Part, n Node, s *Seen, now time.Time) Order {
	limit := calmLimit
	if s.Busy {
		limit = leaveLimit
	}
	if p.Step == Leaving && !n.Up {
		if !r.late(p, "cluster services must start again on node "+p.Node+", which is "+n.State, limit, now) && n.Off {
			return Start
		}
		return Nothing
	}
	allBack := p.Step == Leaving
	for _, g := range p.watched(s) {
		f := r.faultOf(p, g)
		if f != nil && !f.over || p.left(g) && len(g.On) == 0 && !s.Busy {
			r.recall(p, g, s)
		}
		allBack = allBack && len(g.On) > 0 && (!p.left(g) || slices.Contains(g.On, p.Node))
	}
	if due := p.Due(s); len(due) > 0 || s.Busy {
		if r.late(p, "the groups move back", limit, now) || len(due) == 0 {
			return Nothing
		}
		return MoveBack
	}
	// The cluster needs a moment to act on a move, and a second group may fail soon after the first.
	if !allBack && !p.lasts(minProbation, now) {
		r.Waits = "the groups settle"
		return Nothing
	}
	p.Failed, p.Retreat, p.Moves = p.Retreat, "", nil
	if p.Step == Leaving && !p.Touched {
		p.Step, p.Left = Waiting, nil
	}
	return Nothing
}
