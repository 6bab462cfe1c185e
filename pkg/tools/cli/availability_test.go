package cli

import (
	"bytes"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

func TestPeriodIncludesItsDayOrMonth(t *testing.T) {
	zone := time.FixedZone("CET", 3600)
	now := time.Date(2027, 2, 10, 12, 0, 0, 0, zone)
	for text, want := range map[string]string{
		"2027-01": "2027-01-01 00:00:00 2027-02-01 00:00:00", "2027-01-31": "2027-01-31 00:00:00 2027-02-01 00:00:00",
		"2027:01:31": "2027-01-31 00:00:00 2027-02-01 00:00:00", "yesterday": "2027-02-09 00:00:00 2027-02-10 00:00:00",
		"7d": "2027-02-03 12:00:00 2027-02-03 12:00:00", "14:30": "2027-02-09 14:30:00 2027-02-09 14:30:00",
		"2027-01-31T10:00:00Z": "2027-01-31 11:00:00 2027-01-31 11:00:00", "2027": "", "2027-02-30": "", "soon": "",
	} {
		first, last, ok := periodOf(text, now)
		if got := first.In(zone).Format(time.DateTime) + " " + last.In(zone).Format(time.DateTime); ok != (want != "") || ok && got != want {
			t.Errorf("%s: %s, %v", text, got, ok)
		}
	}
}

func TestCSVKeepsTextFromBeingRun(t *testing.T) {
	var out bytes.Buffer
	s := &session.Session{Command: &session.Command{Form: session.FormColon, CSV: true}, Out: &out}
	err := s.PrintRecords("event", []session.Record{{{"A", `=HYPERLINK("x")`}, {"B", "one, two"}, {"C", "-1.5"}, {"D", "@home"}}})
	if want := "A,B,C,D\n\"'=HYPERLINK(\"\"x\"\")\",\"one, two\",-1.5,'@home\n"; err != nil || out.String() != want {
		t.Errorf("%q, %v", out.String(), err)
	}
}
