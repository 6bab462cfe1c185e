// Package timezone has the time zones of schedules and timers. It reads no files, because AIX may have no zone files and
// all nodes must compute the same times. Its table has only the rules from 2025 on, which take a thirtieth of the whole
// database.
//
// The table is part of the replicated state's format, because state.Apply computes the times of fallback timers. A zone
// whose rule changes must be withheld from the last release, like a new attribute (pkg/core/state/format.go).
package timezone

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Zone relates local clock readings to moments. The zero Zone is UTC.
//
// A reading is a time.Time in UTC that has the local clock's fields, so arithmetic on it skips and repeats nothing.
type Zone struct {
	name  string
	rules *time.Location
}

// Load finds a zone by its IANA name, ignoring case. It also accepts a POSIX rule with the dates of summer time, as in
// AIX's TZ, for zones whose law has changed since the table was generated. The empty name is UTC.
func Load(name string) (Zone, error) {
	if name == "" {
		return Zone{}, nil
	}
	hint := ""
	for line := range strings.Lines(table) {
		rule, names, _ := strings.Cut(line, " | ")
		for known := range strings.FieldsSeq(names) {
			if strings.EqualFold(known, name) {
				return build(known, strings.Fields(rule))
			}
			if city := known[strings.LastIndexByte(known, '/')+1:]; strings.EqualFold(city, strings.ReplaceAll(name[strings.LastIndexByte(name, '/')+1:], " ", "_")) {
				hint = "; did you mean " + known + "?"
			}
		}
	}
	if strings.Count(name, ",") == 2 && len(name) <= 64 && !strings.ContainsAny(name, " \n") {
		// Package time falls back to the nameless first period if it cannot read the rule.
		if z, err := build(name, []string{name}); err == nil {
			if period, _ := time.Unix(0, 0).In(z.rules).Zone(); period != "" {
				return z, nil
			}
		}
	}
	return Zone{}, fmt.Errorf("unknown time zone %.64q: use a name such as Europe/Berlin or America/New_York%s", name, hint)
}

// Of returns the named zone of a valid definition.
func Of(name string) Zone {
	z, _ := Load(name) // UTC for a name that validation would have refused
	return z
}

// build creates a zone from a POSIX rule and the transitions before it applies, each written SECONDS=OFFSET. Package
// time accepts these only in the format of RFC 8536.
func build(name string, fields []string) (Zone, error) {
	var times, kinds []byte
	periods := make([]byte, 6)
	for i, change := range fields[1:] {
		when, to, _ := strings.Cut(change, "=")
		at, _ := strconv.ParseInt(when, 10, 64) // the table's test reads them all
		offset, _ := strconv.Atoi(to)
		times, kinds = binary.BigEndian.AppendUint64(times, uint64(at)), append(kinds, byte(i+1))
		periods = append(binary.BigEndian.AppendUint32(periods, uint32(offset)), 0, 0)
	}
	header := append([]byte("TZif2"), make([]byte, 15+3*4)...)
	data := append(append(slices.Clip(header), make([]byte, 3*4)...), header...) // an empty version 1 comes first
	for _, count := range []int{len(kinds), len(kinds) + 1, 1} {
		data = binary.BigEndian.AppendUint32(data, uint32(count))
	}
	data = fmt.Appendf(data, "%s%s%s\x00\n%s\n", times, kinds, periods, fields[0])
	rules, err := time.LoadLocationFromTZData(name, data)
	return Zone{name, rules}, err
}

// String returns the zone's name, as the database spells it.
func (z Zone) String() string {
	if z.rules == nil {
		return "UTC"
	}
	return z.name
}

func (z Zone) offset(at time.Time) time.Duration {
	if z.rules == nil {
		return 0
	}
	_, seconds := at.In(z.rules).Zone()
	return time.Duration(seconds) * time.Second
}

// Reading returns the local clock's reading at a moment.
func (z Zone) Reading(at time.Time) time.Time { return at.UTC().Add(z.offset(at)) }

// Moment returns when the local clock first reaches a reading, in UTC. In a repeated hour that is the first pass, and
// in a skipped hour the moment of the jump.
func (z Zone) Moment(reading time.Time) time.Time {
	const day = 24 * time.Hour // more than any offset, and less than the time between two changes
	before, after := reading.Add(-z.offset(reading.Add(-day))), reading.Add(-z.offset(reading.Add(day)))
	switch {
	case z.Reading(before).Equal(reading):
		return before
	case z.Reading(after).Equal(reading):
		return after
	}
	at := after.Truncate(time.Minute)
	for z.Reading(at).Before(reading) {
		at = at.Add(time.Minute)
	}
	return at
}
