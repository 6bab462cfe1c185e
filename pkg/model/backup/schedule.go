package backup

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/adhocore/gronx"

	"github.com/holdfast-ha/holdfast/pkg/util/timezone"
)

// ClockError is how far in the future a stored time may be before it is attributed to a wrong clock.
const ClockError = 24 * time.Hour

// minSlack is the minimum time that a run gets before its subject is overdue.
const minSlack = time.Minute

// A Schedule says when a job runs: cron's five fields (minute, hour, day of the month, month, day of the week), or
// @hourly, @daily, @weekly, @monthly or @yearly. As in cron, if both day fields are given, the job runs when either
// matches. The zero Schedule never runs by itself.
//
// Times are in UTC unless In sets a zone. A time that the zone's clocks skip is due when they jump, and a time that
// they repeat is due only the first time.
type Schedule struct {
	expr string
	zone timezone.Zone
}

// In returns the same schedule in the given zone.
func (s Schedule) In(z timezone.Zone) Schedule { return Schedule{s.expr, z} }

var (
	fieldNames = []string{"minute", "hour", "day of the month", "month", "day of the week"}
	shortcuts  = []string{"@hourly", "@daily", "@weekly", "@monthly", "@yearly"}
)

// someDay is a moment from which every schedule that ever runs does so within nine years, 29 February included.
var someDay = time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)

// ParseSchedule reads a schedule. It refuses one that never runs, such as 31 February. An empty text is the zero Schedule.
func ParseSchedule(text string) (Schedule, error) {
	text = strings.Join(strings.Fields(text), " ")
	fields := strings.Split(text, " ")
	switch {
	case text == "":
		return Schedule{}, nil
	case strings.HasPrefix(text, "@") && !slices.Contains(shortcuts, strings.ToLower(text)):
		return Schedule{}, fmt.Errorf("unknown schedule %q: use %s, or five fields such as \"0 2 * * *\"", text, strings.Join(shortcuts, ", "))
	case strings.HasPrefix(text, "@"):
	case len(fields) != len(fieldNames):
		return Schedule{}, fmt.Errorf("schedule %q has %d fields: use five (%s), such as \"0 2 * * *\"", text, len(fields), strings.Join(fieldNames, ", "))
	default:
		for i, f := range fields {
			// One value at a time: the library stops reading a list at the first value that fits the present.
			for value := range strings.SplitSeq(f, ",") {
				alone := slices.Repeat([]string{"*"}, len(fields))
				if alone[i] = value; !gronx.IsValid(strings.Join(alone, " ")) {
					return Schedule{}, fmt.Errorf("schedule %q: %q is not valid as the %s", text, f, fieldNames[i])
				}
			}
		}
	}
	s := Schedule{expr: text}
	if s.Next(someDay).IsZero() {
		return Schedule{}, fmt.Errorf("schedule %q never runs: no such day exists", text)
	}
	return s, nil
}

// String returns the schedule as it was written.
func (s Schedule) String() string { return s.expr }

// Next returns the first planned time after the given one, or zero if there is none.
func (s Schedule) Next(after time.Time) time.Time {
	if s.expr == "" {
		return time.Time{}
	}
	for reading := s.zone.Reading(after); ; {
		next, err := gronx.NextTickAfter(s.expr, reading, false)
		if err != nil || !next.After(reading) {
			return time.Time{}
		}
		if at := s.zone.Moment(next); at.After(after) {
			return at
		}
		reading = next // already due in the first pass of a repeated hour
	}
}

// newest returns the last planned time at or before now, or zero if there is none.
func (s Schedule) newest(now time.Time) time.Time {
	if s.expr == "" {
		return time.Time{}
	}
	reading := s.zone.Reading(now)
	last, err := gronx.PrevTickBefore(s.expr, reading.Truncate(time.Second), true)
	if err != nil || last.After(reading) {
		return time.Time{}
	}
	last = s.zone.Moment(last.Truncate(time.Minute))
	if s.zone.Moment(reading).Before(now) { // second pass of a repeated hour: later clock times have already occurred
		for next := s.Next(last); !next.IsZero() && !next.After(now); next = s.Next(next) {
			last = next
		}
	}
	return last
}

// Due reports whether a run is due, and for which planned time. last is the planned time of the newest run, or the time
// when the job was defined if it never ran. Each planned time is due once. If several have passed, only the newest is
// due, so that missed runs are made up once.
//
// Setting the clock back does not repeat a run. If last is more than ClockError in the future, a wrong clock wrote it,
// and a run is due at once.
//
// The result does not change until Next(now), so the caller need not ask in each pass.
func (s Schedule) Due(last, now time.Time) (planned time.Time, due bool) {
	planned = s.newest(now)
	if planned.IsZero() || !planned.After(last) && !last.After(now.Add(ClockError)) {
		return time.Time{}, false
	}
	return planned, true
}

// Limit returns the time from which a subject is overdue, meaning that a newer good image should exist but does not.
// good is the planned time of the run that created the newest good image, or the time when the job was defined if there
// is none. The limit is maxAge after that. If maxAge is 0, it is half a period after the next planned time. Limit
// returns zero if no image is expected.
func (s Schedule) Limit(good time.Time, maxAge time.Duration) time.Time {
	if maxAge > 0 {
		return good.Add(maxAge)
	}
	next := s.Next(good)
	if next.IsZero() {
		return time.Time{}
	}
	period := s.Next(next).Sub(next)
	if before := s.newest(next.Add(-time.Minute)); !before.IsZero() {
		period = min(period, next.Sub(before)) // a job for weekdays is overdue on Friday, not on Monday
	}
	return next.Add(max(period/2, minSlack))
}

// Overdue reports whether a subject has had no good image for too long (Limit). A good image from the future, written by a wrong clock,
// does not count.
func (s Schedule) Overdue(good, now time.Time, maxAge time.Duration) bool {
	limit := s.Limit(good, maxAge)
	return !limit.IsZero() && (now.After(limit) || good.After(now.Add(ClockError)))
}
