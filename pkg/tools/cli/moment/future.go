// Package moment reads times as people type them, and refuses those that summer time makes doubtful.
package moment

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/timezone"
)

// Shown is the form in which a time is printed for a person, with its zone.
const Shown = "Mon 2006-01-02 15:04:05 MST"

var (
	errForm = errors.New(`use a time such as 02:00, "tomorrow 02:00", "sat 2am", "2027-01-31 02:00 Europe/Berlin" or +2h`)
	// withOffset splits the offset from a time such as 02:00+01:00.
	withOffset = regexp.MustCompile(`^(.*\d:\d\d(?:\.\d+)?) ?(Z|[+-]\d\d(?::?\d\d)?)$`)
	isoSplit   = regexp.MustCompile(`(\d)[Tt](\d)`)
)

// Future reads a moment after now, in the zone of now unless it names one. A time without a date is the next such one.
func Future(text string, now time.Time) (time.Time, error) {
	text = strings.Join(strings.Fields(text), " ")
	for _, word := range []string{"+", "in ", "now+", "now +"} {
		if rest, ok := strings.CutPrefix(strings.ToLower(text), word); ok {
			wait, err := cluster.ParseDuration(strings.ReplaceAll(rest, " ", ""))
			if err != nil || wait <= 0 || strings.Trim(rest, "0123456789. ") == "" {
				return time.Time{}, errForm
			}
			return now.Add(wait).Truncate(time.Second), nil
		}
	}
	text, read, err := zoneOf(text, now.Location())
	if err != nil {
		return time.Time{}, err
	}
	reading, err := readingOf(strings.ToLower(isoSplit.ReplaceAllString(text, "$1 $2")), read(now))
	if err != nil {
		return time.Time{}, err
	}
	// The offsets of the day before and of the day after are the only ones that the reading can have.
	var found []time.Time
	for _, near := range []time.Time{reading.Add(-24 * time.Hour), reading.Add(24 * time.Hour)} {
		if at := reading.Add(-read(near).Sub(near)); read(at).Equal(reading) && !slices.ContainsFunc(found, at.Equal) {
			found = append(found, at)
		}
	}
	switch day := reading.Format("2006-01-02 15:04"); {
	case len(found) == 0:
		return time.Time{}, fmt.Errorf("%s does not exist, because summer time skips it. Choose another time", day)
	case len(found) > 1:
		return time.Time{}, fmt.Errorf("%s comes twice, because summer time ends then. Choose another time, or give the first as %q or the second as %q",
			day, found[0].Format("2006-01-02 15:04 UTC"), found[1].Format("2006-01-02 15:04 UTC"))
	case !found[0].After(now):
		return time.Time{}, fmt.Errorf("that has passed; it is %s now", now.Format(Shown))
	}
	return found[0].In(now.Location()), nil
}

// zoneOf takes the zone off the end of a text. read returns what a clock of that zone shows, as a time in UTC.
func zoneOf(text string, own *time.Location) (rest string, read func(time.Time) time.Time, err error) {
	in := func(place *time.Location) func(time.Time) time.Time {
		return func(t time.Time) time.Time {
			_, offset := t.In(place).Zone()
			return t.UTC().Add(time.Duration(offset) * time.Second)
		}
	}
	if m := withOffset.FindStringSubmatch(text); m != nil {
		for _, form := range []string{"Z07:00", "Z0700", "Z07"} {
			if t, err := time.ParseInLocation(form, m[2], time.UTC); err == nil {
				return m[1], in(t.Location()), nil
			}
		}
	}
	rest, name, named := strings.CutLast(text, " ")
	if !named || !strings.Contains(name, "/") && !strings.EqualFold(name, "UTC") {
		return text, in(own), nil
	}
	zone, err := timezone.Load(name)
	return rest, zone.Reading, err
}

// readingOf reads a day and a time of day. now is what the clock shows.
func readingOf(text string, now time.Time) (time.Time, error) {
	text = strings.NewReplacer("noon", "12:00", "tonight ", "").Replace(text)
	day, clock, dated := strings.Cut(text, " ")
	if rest, last, _ := strings.CutLast(text, " "); len(last) > 2 && !strings.ContainsAny(last, "0123456789") { // 2am tomorrow
		day, clock = last, rest
	}
	if !dated || clock == "am" || clock == "pm" {
		day, clock = "", text
	}
	var of time.Time
	err := errForm
	for _, form := range []string{time.TimeOnly, "15:04", "3:04pm", "3pm"} {
		if t, failed := time.Parse(form, strings.ReplaceAll(strings.TrimPrefix(clock, "at "), " ", "")); failed == nil {
			of, err = t, nil
		}
	}
	on := func(date time.Time, more int) time.Time {
		return time.Date(date.Year(), date.Month(), date.Day()+more, of.Hour(), of.Minute(), of.Second(), 0, time.UTC)
	}
	if date, failed := time.Parse(time.DateOnly, day); err != nil || failed == nil {
		return on(date, 0), err
	}
	if more := slices.Index([]string{"today", "tomorrow"}, day); more >= 0 {
		return on(now, more), nil
	}
	for more := range 8 {
		if t := on(now, more); t.After(now) && (day == "" || len(day) >= 3 && strings.HasPrefix(strings.ToLower(t.Weekday().String()), day)) {
			return t, nil
		}
	}
	return time.Time{}, errForm
}
