package decisions

import (
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A silence is what this node has seen of another's losses in the log. It outlasts a change of leader. Losses that are
// less than givenUp apart belong to one silence.
type silence struct {
	incarnation uint64
	// When the first and the latest loss began, and when one was last seen.
	first, latest, seen lease.Instant
	lost                bool
}

// NoteSilences follows the losses in the log, also while this node does not lead. Call it only from the loop goroutine.
func (ds *Decisions) NoteSilences(view *state.State, now lease.Instant) {
	for name, s := range ds.silences {
		n := view.Node(name)
		if n == nil || n.Incarnation != s.incarnation || !s.lost && now.Sub(s.seen) > givenUp {
			delete(ds.silences, name)
		} else if n.Lost == nil {
			s.lost = false
		}
	}
	for name, n := range view.Nodes {
		if n.Lost == nil {
			continue
		}
		s := ds.silences[name]
		if s == nil {
			s = &silence{incarnation: n.Incarnation, first: now}
			ds.silences[name] = s
		}
		if !s.lost {
			s.latest = now
		}
		s.lost, s.seen = true, now
	}
}
