package state

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestTimersFireOnceInTheirZone(t *testing.T) {
	daily := cluster.FallbackTimer{Repeats: "daily", Hour: 2, Minute: 30, TimeZone: "Europe/Berlin"}
	monday := cluster.FallbackTimer{Repeats: "weekly", DayOfWeek: 1, Hour: 1, TimeZone: "Asia/Tokyo"}
	first := cluster.FallbackTimer{Repeats: "monthly", DayOfMonth: 1, TimeZone: "Pacific/Auckland"}
	for _, c := range []struct {
		timer       cluster.FallbackTimer
		after, want string
	}{
		{daily, "2027-03-27 01:30:00", "2027-03-28 01:00:00"},
		{daily, "2027-03-28 01:00:00", "2027-03-29 00:30:00"},
		{daily, "2027-10-31 00:30:00", "2027-11-01 01:30:00"},
		{daily, "2027-10-31 01:10:00", "2027-11-01 01:30:00"},
		{monday, "2027-01-01 00:00:00", "2027-01-03 16:00:00"},
		{first, "2027-01-15 00:00:00", "2027-01-31 11:00:00"},
	} {
		after, _ := time.Parse(time.DateTime, c.after)
		if got := nextFiring(c.timer, after); got.Format(time.DateTime) != c.want || got.Location() != time.UTC {
			t.Errorf("%+v after %s: %s, want %s", c.timer, c.after, got, c.want)
		}
	}
}

func TestNextFiring(t *testing.T) {
	at := func(s string) time.Time {
		v, err := time.Parse("2006-01-02 15:04", s)
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	for _, c := range []struct {
		timer       cluster.FallbackTimer
		after, want string
	}{
		{cluster.FallbackTimer{Repeats: "daily", Hour: 2}, "2026-01-05 09:00", "2026-01-06 02:00"},
		{cluster.FallbackTimer{Repeats: "daily", Hour: 2}, "2026-01-05 02:00", "2026-01-06 02:00"},
		{cluster.FallbackTimer{Repeats: "daily", Hour: 9, Minute: 1}, "2026-01-05 09:00", "2026-01-05 09:01"},
		{cluster.FallbackTimer{Repeats: "weekly", DayOfWeek: 0, Hour: 2}, "2026-01-05 09:00", "2026-01-11 02:00"},
		{cluster.FallbackTimer{Repeats: "weekly", DayOfWeek: 1, Hour: 9}, "2026-01-05 09:00", "2026-01-12 09:00"},
		{cluster.FallbackTimer{Repeats: "monthly", DayOfMonth: 31}, "2026-02-01 00:00", "2026-03-31 00:00"},
		{cluster.FallbackTimer{Repeats: "yearly", Month: 2, DayOfMonth: 29}, "2026-01-05 09:00", "2028-02-29 00:00"},
		{cluster.FallbackTimer{Repeats: "never", Year: 2027, Month: 3, DayOfMonth: 1, Hour: 4}, "2026-01-05 09:00", "2027-03-01 04:00"},
	} {
		if got := nextFiring(c.timer, at(c.after)); !got.Equal(at(c.want)) {
			t.Errorf("%+v after %s: %v, want %s", c.timer, c.after, got, c.want)
		}
	}
	if got := nextFiring(cluster.FallbackTimer{Repeats: "never", Year: 2025, Month: 3, DayOfMonth: 1}, at("2026-01-05 09:00")); !got.IsZero() {
		t.Errorf("a moment in the past fires at %v", got)
	}
}
