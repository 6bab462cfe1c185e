package overview

import (
	"strconv"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// ZonedTime is how the record's times are printed.
const ZonedTime = time.DateTime + " MST"

// Availability words a report. The first row has the titles of the columns, and each other one group.
func Availability(report *api.Availability, zone *time.Location) (head string, rows [][]string, notes []string) {
	at := func(t time.Time) string { return t.In(zone).Format(ZonedTime) }
	rows = [][]string{{"GROUP", "SERVED", "WITHOUT PLANNED", "UNPLANNED", "PLANNED", "UNKNOWN", "OUTAGES", "LONGEST", "MEAN RECOVERY"}}
	for i := range report.Groups {
		g := &report.Groups[i]
		rows = append(rows, []string{g.Group + phrase.If(g.Deleted, " (deleted)"), percentText(g.Percent), percentText(g.PercentWithoutPlanned), Lasting(g.UnplannedSeconds),
			Lasting(g.PlannedSeconds), Lasting(g.UnknownSeconds), strconv.Itoa(g.Outages), Lasting(g.LongestSeconds), Lasting(g.MeanRecoverySeconds)})
		if g.Percent == nil {
			notes = append(notes, g.Group+" has no record in this period.")
		} else if g.Since.After(report.Since) {
			notes = append(notes, g.Group+" counts from "+at(g.Since)+", where its record begins.")
		}
	}
	return "Availability from " + at(report.Since) + " until " + at(report.Until), rows, notes
}

func percentText(p *float64) string {
	if p == nil {
		return "-"
	}
	return strconv.FormatFloat(*p, 'f', 4, 64) + " %"
}

// Lasting prints seconds for people.
func Lasting(seconds float64) string {
	if seconds == 0 {
		return "-"
	}
	return phrase.Lasting(time.Duration(seconds * float64(time.Second)))
}
