package state

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/timezone"
)

// This file computes when a fallback timer fires next, from its rule and its time zone. It reads no clock.

// nextFiring returns when the timer next fires after the given time, in UTC, or zero if it never fires again. A monthly
// or yearly timer skips months that do not have its day.
func nextFiring(t cluster.FallbackTimer, after time.Time) time.Time {
	z := timezone.Of(t.TimeZone)
	y, m, d := z.Reading(after).Date()
	on := func(y int, m time.Month, d int) time.Time {
		return time.Date(y, m, d, t.Hour, t.Minute, 0, 0, time.UTC)
	}
	valid := func(at time.Time, d int) bool { return at.Day() == d && z.Moment(at).After(after) }
	switch t.Repeats {
	case "daily":
		for k := range 2 {
			if at := on(y, m, d+k); z.Moment(at).After(after) {
				return z.Moment(at)
			}
		}
	case "weekly":
		for k := range 8 {
			if at := on(y, m, d+k); int(at.Weekday()) == t.DayOfWeek && z.Moment(at).After(after) {
				return z.Moment(at)
			}
		}
	case "monthly":
		for k := range 13 {
			if at := on(y, m+time.Month(k), t.DayOfMonth); valid(at, t.DayOfMonth) {
				return z.Moment(at)
			}
		}
	case "yearly":
		for k := range 9 { // 29 February may be eight years away
			if at := on(y+k, time.Month(t.Month), t.DayOfMonth); valid(at, t.DayOfMonth) {
				return z.Moment(at)
			}
		}
	case "never":
		if at := on(t.Year, time.Month(t.Month), t.DayOfMonth); valid(at, t.DayOfMonth) {
			return z.Moment(at)
		}
	}
	return time.Time{}
}
