package orders

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
)

const (
	rpcClock = "order-clock"
	askLimit = 2 * time.Second
	// maxOffset is how far two clocks may differ and still agree.
	maxOffset = time.Minute
)

// readings are the clocks of the members that answer, by name.
type readings map[string]time.Time

// clocks asks the living members for the time. An answer is a little old when it arrives, so no order runs early for that.
func (o *Orders) clocks(ctx context.Context) readings {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	view, own := o.View(), o.Wall()
	living := slices.DeleteFunc(view.NodeNames(), func(n string) bool { return n == o.Name() || !view.Node(n).Alive() })
	answers, _ := member.AskAll[time.Time](ctx, o.Member, living, rpcClock, struct{}{})
	answers[o.Name()] = own
	return answers
}

// names lists the members, the slowest clock first.
func (r readings) names() []string {
	return slices.SortedFunc(maps.Keys(r), func(a, b string) int { return r[a].Compare(r[b]) })
}

// agreed returns a time that most clocks have reached, if most of them agree. Otherwise it returns the slowest clock's
// time, with an error.
func (r readings) agreed() (time.Time, error) {
	names, near := r.names(), 0
	middle := r[names[(len(names)-1)/2]]
	for _, t := range r {
		if t.Sub(middle).Abs() <= maxOffset {
			near++
		}
	}
	if near > len(names)/2 {
		return middle, nil
	}
	slowest := names[0]
	return r[slowest], fmt.Errorf("the clocks of %s and %s differ by more than a minute, so nobody knows when it is due. Set them with NTP",
		slowest, names[len(names)-1])
}
