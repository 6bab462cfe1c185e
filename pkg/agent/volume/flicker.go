package volume

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/lease"
)

// A link that loses most packets looks like many short cuts, none of which outlasts the patience. They count as one cut
// on a node whose targets also answer only now and then. That sign alone would accuse a router that rations its answers.

const (
	// One cut has two signs: a short silence, and then a long one or the lack of grants.
	flickers, flickerWithin = 4, 30 * time.Second
	// steadyAfter is how long there must be no such sign to end the flicker.
	steadyAfter = 5 * time.Second
)

// A flicker follows how often this node loses the other. It has no I/O or clock.
type flicker struct {
	silent, apart bool
	signs         []lease.Instant // when the latest began
	last          lease.Instant   // when there last was one
	holds         bool
}

// observe notes the signs of a cut, and reports whether the contact comes and goes.
func (f *flicker) observe(silent, apart bool, now lease.Instant) bool {
	if silent && !f.silent || apart && !f.apart {
		f.signs = append(slices.DeleteFunc(f.signs, func(at lease.Instant) bool { return now.Sub(at) > flickerWithin }), now)
		f.holds = f.holds || len(f.signs) >= flickers
	}
	if f.silent, f.apart = silent, apart; silent || apart {
		f.last = now
	}
	f.holds = f.holds && now.Sub(f.last) < steadyAfter
	return f.holds
}
