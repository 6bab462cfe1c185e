package nodeplan

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// ForeignStops tracks a node's stops of a group's resources that run there although the log does not assign the group
// to it, such as a manually configured address or a mount made at each boot. The resource is stopped at once, and again
// with growing pauses if it persists or comes back. Only the first stop raises an event.
type ForeignStops struct {
	Count int
	At    lease.Instant // time of the last stop
}

const (
	foreignPause  = time.Second // after the first stop; it doubles
	foreignMost   = time.Minute
	foreignForget = time.Hour // after this long, a stop counts as the first again
)

// Next returns when the next stop may start, or 0 for immediately.
func (f ForeignStops) Next() lease.Instant {
	if f.Count == 0 {
		return 0
	}
	return f.At.Add(min(foreignPause<<min(f.Count-1, 10), foreignMost))
}

// Again counts a stop that starts now, and reports whether it should raise an event.
func (f ForeignStops) Again(now lease.Instant) (ForeignStops, bool) {
	if f.Count == 0 || now.Sub(f.At) > foreignForget {
		return ForeignStops{Count: 1, At: now}, true
	}
	return ForeignStops{Count: f.Count + 1, At: now}, false
}
