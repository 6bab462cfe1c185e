package backup

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func at(s string) time.Time {
	t, err := time.Parse("2006-01-02 15:04:05", s)
	if err != nil {
		panic(err)
	}
	return t
}

func schedule(t interface{ Fatal(...any) }, text string) Schedule {
	s, err := ParseSchedule(text)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestRefusedSchedules(t *testing.T) {
	for text, want := range map[string]string{
		"0 2 * *":         "has 4 fields",
		"0 0 2 * * *":     "has 6 fields",
		"61 2 * * *":      `"61" is not valid as the minute`,
		"0-59,60 2 * * *": `"0-59,60" is not valid as the minute`,
		"0 24 * * *":      `"24" is not valid as the hour`,
		"0 2 0 * *":       `"0" is not valid as the day of the month`,
		"0 2 * 13 *":      `"13" is not valid as the month`,
		"0 2 * * 8":       `"8" is not valid as the day of the week`,
		"0 5-2 * * *":     `"5-2" is not valid as the hour`,
		"*/0 * * * *":     `"*/0" is not valid as the minute`,
		", * * * *":       `"," is not valid as the minute`,
		"TZ=x 2 * * *":    `"TZ=x" is not valid as the minute`,
		"0 2 31 2 *":      "never runs",
		"0 2 30,31 feb *": "never runs",
		"@every 1h":       "unknown schedule",
		"@everysecond":    "unknown schedule",
		"nightly":         "has 1 fields",
	} {
		if _, err := ParseSchedule(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
	for _, text := range []string{"0 2 29 2 *", "0 2 * * 7", "5 4 * jan-mar MON", " 0  2 * * * ", "@daily", "@Weekly", "0 2 31 * *"} {
		schedule(t, text)
	}
	if s := schedule(t, " "); !s.Next(at("2026-01-01 00:00:00")).IsZero() || s.Overdue(at("2026-01-01 00:00:00"), at("2036-01-01 00:00:00"), 0) {
		t.Error("a job without a schedule runs, or is overdue")
	}
}

// field draws one field, and the values that it stands for.
func field(t *rapid.T, name string, lo, hi int) (text string, fits func(int) bool) {
	a, b := rapid.IntRange(lo, hi).Draw(t, name), rapid.IntRange(lo, hi).Draw(t, name)
	switch rapid.IntRange(0, 5).Draw(t, name+" form") {
	case 0:
		return strconv.Itoa(a), func(v int) bool { return v == a }
	case 1:
		return fmt.Sprintf("%d,%d", a, b), func(v int) bool { return v == a || v == b }
	case 2:
		return fmt.Sprintf("%d-%d", min(a, b), max(a, b)), func(v int) bool { return v >= min(a, b) && v <= max(a, b) }
	case 3:
		return fmt.Sprintf("*/%d", a+1), func(v int) bool { return (v-lo)%(a+1) == 0 }
	default:
		return "*", func(int) bool { return true }
	}
}

// The planned times match those found by a brute-force search through all minutes.
func TestPlannedTimes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		minute, fitsMinute := field(t, "minute", 0, 59)
		hour, fitsHour := field(t, "hour", 0, 23)
		day, fitsDay := field(t, "day", 1, 31)
		month, fitsMonth := field(t, "month", 1, 12)
		weekday, fitsWeekday := field(t, "weekday", 0, 6)
		either := day[0] != '*' && weekday[0] != '*'
		planned := func(t time.Time) bool {
			d, w := fitsDay(t.Day()), fitsWeekday(int(t.Weekday()))
			return fitsMinute(t.Minute()) && fitsHour(t.Hour()) && fitsMonth(int(t.Month())) && (d && w || either && (d || w))
		}
		s := Schedule{expr: strings.Join([]string{minute, hour, day, month, weekday}, " ")}
		now := time.Unix(rapid.Int64Range(1.7e9, 2.7e9).Draw(t, "now"), 0).UTC()
		next, newest := s.Next(now), s.newest(now)
		if !next.IsZero() && (!next.After(now) || !planned(next)) || !newest.IsZero() && (newest.After(now) || !planned(newest)) {
			t.Fatalf("%s: %s and %s around %s are not planned", s, newest, next, now)
		}
		for i, m := 0, now.Truncate(time.Minute); i < 3000; i++ {
			if before := m.Add(time.Duration(-i) * time.Minute); planned(before) && before.After(newest) {
				t.Fatalf("%s: %s is planned, but the newest before %s is %s", s, before, now, newest)
			}
			if after := m.Add(time.Duration(i+1) * time.Minute); planned(after) && (next.IsZero() || after.Before(next)) {
				t.Fatalf("%s: %s is planned, but the next after %s is %s", s, after, now, next)
			}
		}
	})
}

// Whether the clock advances, stands still, jumps ahead or is set back by less than a day, no planned time runs twice,
// and none is left over after a check.
func TestEachPlannedTimeIsDueOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := schedule(t, rapid.SampledFrom([]string{"* * * * *", "*/7 * * * *", "0 2 * * *", "@hourly", "30 1 * * 1-5", "0 0 1 * *"}).Draw(t, "schedule"))
		now := time.Unix(rapid.Int64Range(1.7e9, 1.8e9).Draw(t, "start"), 0).UTC()
		last, newest, ran := now, now, map[time.Time]bool{}
		for range rapid.IntRange(1, 60).Draw(t, "looks") {
			switch rapid.IntRange(0, 9).Draw(t, "clock") {
			case 0:
				now = now.Add(time.Duration(rapid.IntRange(0, 90*24).Draw(t, "hours")) * time.Hour) // the cluster was down
			case 1:
				now = now.Add(-time.Duration(rapid.IntRange(0, 12*60).Draw(t, "back")) * time.Minute)
				if now.Before(newest.Add(-ClockError)) {
					now = newest
				}
			default:
				now = now.Add(time.Duration(rapid.IntRange(0, 7200).Draw(t, "seconds")) * time.Second)
			}
			if now.After(newest) {
				newest = now
			}
			planned, due := s.Due(last, now)
			if due {
				if ran[planned] || planned.After(now) || s.Next(planned).Before(now) && !s.Next(planned).Equal(now) {
					t.Fatalf("at %s the run of %s is due: it ran before, or it is not the newest", now, planned)
				}
				ran[planned], last = true, planned
			}
			if _, again := s.Due(last, now); again {
				t.Fatalf("at %s a run is due twice", now)
			}
			if next := s.Next(last); next.Before(now) {
				t.Fatalf("at %s the run of %s is left over", now, next)
			}
		}
	})
}

// A clock that was a year ahead for a while stops neither the backups nor the alarm for the following year.
func TestScheduleRecoversFromClockYearAhead(t *testing.T) {
	s, now := schedule(t, "0 2 * * *"), at("2026-03-01 12:00:00")
	wrong, _ := s.Due(at("2026-03-01 02:00:00"), now.AddDate(1, 0, 0))
	if !s.Overdue(wrong, now, 0) || !s.Overdue(wrong, now, 48*time.Hour) {
		t.Error("an image from the future counts as new")
	}
	planned, due := s.Due(wrong, now)
	if !due || !planned.Equal(at("2026-03-01 02:00:00")) {
		t.Errorf("with a last run in %s, %s is due: %v", wrong, planned, due)
	}
	if _, due = s.Due(planned, now); due {
		t.Error("due again")
	}
}

func TestOverdue(t *testing.T) {
	for _, c := range []struct {
		schedule, good string
		maxAge         time.Duration
		limit          string
	}{
		{"0 2 * * *", "2026-03-02 02:00:00", 0, "2026-03-03 14:00:00"},
		{"0 2 * * *", "2026-03-02 11:00:00", 0, "2026-03-03 14:00:00"}, // a manual run
		{"0 2 * * *", "2026-03-02 02:00:00", 72 * time.Hour, "2026-03-05 02:00:00"},
		{"0 2 * * 1-5", "2026-03-05 02:00:00", 0, "2026-03-06 14:00:00"}, // Thursday: Friday's run is expected
		{"0 2 * * 1-5", "2026-03-06 02:00:00", 0, "2026-03-09 14:00:00"}, // Friday: Monday's run is expected
		{"* * * * *", "2026-03-02 02:00:00", 0, "2026-03-02 02:02:00"},
		{"", "2026-03-02 02:00:00", time.Hour, "2026-03-02 03:00:00"},
	} {
		s, good, limit := schedule(t, c.schedule), at(c.good), at(c.limit)
		if got := s.Limit(good, c.maxAge); !got.Equal(limit) {
			t.Errorf("%q after %s: the limit is %s, want %s", c.schedule, c.good, got, c.limit)
		}
		if s.Overdue(good, limit, c.maxAge) || !s.Overdue(good, limit.Add(time.Second), c.maxAge) {
			t.Errorf("%q after %s is overdue too early or too late", c.schedule, c.good)
		}
	}
}
