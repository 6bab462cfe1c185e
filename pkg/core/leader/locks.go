package leader

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// lockEnds proposes ending the lock sessions of incarnations that are over but whose machine is not known to be down.
// Each session gets its TTL plus twice its own L_soft, plus a hundredth for clock drift, from when this leader saw the
// incarnation end. By then its clients have given up (docs/tasks/locks.md).
func (d *Duties) lockEnds(l Look) []Proposal {
	longest := map[lease.Subject]time.Duration{}
	if l.View.Locks != nil {
		for _, x := range l.View.Locks.Sessions {
			if !l.View.Current(x.Node, x.Incarnation) {
				s := lease.Subject{Node: x.Node, Incarnation: x.Incarnation}
				longest[s] = max(longest[s], x.TTL+2*state.SessionSoft(l.View, x))
			}
		}
	}
	maps.DeleteFunc(d.lockless, func(s lease.Subject, _ lease.Instant) bool { return longest[s] == 0 })
	var out []Proposal
	for _, s := range slices.SortedFunc(maps.Keys(longest), func(a, b lease.Subject) int {
		return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Incarnation, b.Incarnation))
	}) {
		since, seen := d.lockless[s]
		if !seen {
			d.lockless[s] = l.Now
		} else if wait := longest[s]; l.Now.Sub(since) >= wait+wait/100 {
			out = append(out, fact(state.Command{LocksEnd: &state.LocksEnd{Node: s.Node, Incarnation: s.Incarnation}}))
		}
	}
	return out
}
