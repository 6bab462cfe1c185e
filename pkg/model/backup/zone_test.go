package backup

import (
	"slices"
	"testing"
	"time"
)

// The leader checks every minute through the nights when the clocks change in Berlin.
func TestRunsInSkippedAndRepeatedHoursHappenOnce(t *testing.T) {
	for _, c := range []struct {
		at, from string
		want     []string // UTC
	}{
		{"30 2 * * *", "2027-03-27", []string{"27 01:30", "28 01:00", "29 00:30"}},
		{"30 2 * * *", "2027-10-30", []string{"30 00:30", "31 00:30", "01 01:30"}},
		{"0,30 2,3 * * 0", "2027-03-27", []string{"28 01:00", "28 01:30"}},
		{"0,30 2,3 * * 0", "2027-10-30", []string{"31 00:00", "31 00:30", "31 02:00", "31 02:30"}},
		{"0 0 1 * *", "2027-10-30", []string{"31 23:00"}},
	} {
		s := (&Job{At: c.at, TimeZone: "Europe/Berlin"}).Schedule()
		last, _ := time.Parse(time.DateOnly, c.from)
		var got []string
		for now, end := last, last.Add(72*time.Hour); now.Before(end); now = now.Add(time.Minute) {
			if planned, due := s.Due(last, now); due {
				if !planned.Equal(now) || !s.Next(last).Equal(now) {
					t.Errorf("%s: at %s, %s is due and %s was next", c.at, now, planned, s.Next(last))
				}
				last, got = planned, append(got, planned.Format("02 15:04"))
			}
			if len(got) > 0 && s.Overdue(last, now, 0) {
				t.Fatalf("%s is overdue at %s", c.at, now)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", c.at, got, c.want)
		}
	}
}
