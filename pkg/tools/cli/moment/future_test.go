package moment

import (
	"strings"
	"testing"
	"time"
)

func berlin(t *testing.T, text string) time.Time {
	t.Helper()
	place, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	now, err := time.ParseInLocation(time.DateTime, text, place)
	if err != nil {
		t.Fatal(err)
	}
	return now
}

func TestFutureReadsWhatPeopleType(t *testing.T) {
	now := berlin(t, "2027-03-26 14:30:00") // a Friday; summer time begins on Sunday
	for text, want := range map[string]string{
		"02:00": "Sat 2027-03-27 02:00:00 CET", "14:30": "Sat 2027-03-27 14:30:00 CET", "14:31": "Fri 2027-03-26 14:31:00 CET",
		"2am": "Sat 2027-03-27 02:00:00 CET", "11:15 PM": "Fri 2027-03-26 23:15:00 CET", "tomorrow at 9:05": "Sat 2027-03-27 09:05:00 CET",
		"Fri 14:00": "Fri 2027-04-02 14:00:00 CEST", "sunday 04:00": "Sun 2027-03-28 04:00:00 CEST",
		"2 am tomorrow": "Sat 2027-03-27 02:00:00 CET", "tonight 23:00": "Fri 2027-03-26 23:00:00 CET",
		"now + 5m": "Fri 2027-03-26 14:35:00 CET",
		"+2h":      "Fri 2027-03-26 16:30:00 CET", "in 90m": "Fri 2027-03-26 16:00:00 CET",
		"2027-06-01 02:00": "Tue 2027-06-01 02:00:00 CEST", "2027-06-01T02:00:00Z": "Tue 2027-06-01 04:00:00 CEST",
		"2027-06-01 02:00 -05:00": "Tue 2027-06-01 09:00:00 CEST", "2027-06-01 02:00 Asia/Tokyo": "Mon 2027-05-31 19:00:00 CEST",
		"2027-10-31 00:30 UTC": "Sun 2027-10-31 02:30:00 CEST",
	} {
		if got, err := Future(text, now); err != nil || got.Format(Shown) != want {
			t.Errorf("%s: %s, %v; want %s", text, got.Format(Shown), err, want)
		}
	}
	for text, want := range map[string]string{
		"sun 02:30": "summer time skips it", "2027-10-31 02:30": "comes twice", "today 14:00": "has passed", "2026-01-01 00:00": "has passed",
		"": "use a time", "soon": "use a time", "+5": "use a time", "25:00": "use a time", "2027-02-30 02:00": "use a time",
		"01/04/2027 02:00": "", "02:00 Mars/Olympus": "Mars/Olympus", "2027-06-01": "use a time",
	} {
		if got, err := Future(text, now); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %s, %v; want an error with %q", text, got, err, want)
		}
	}
}
