package cli

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"html"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/clutils"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/tools/overview"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

func reportView() grammar.Operation {
	return grammar.Operation{Class: "report", Aliases: []string{"re"}, Usage: "[NAME] | availability [GROUP[,GROUP]] [SINCE=time] [UNTIL=time]", Names: grammar.NamesAll, Run: viewReport,
		Doc: "show a report, for example status; without a name, list the reports. The report availability says for each group how long it served its clients, " +
			"and takes the attributes below",
		Attrs: []grammar.Argument{{"SINCE", "7d|14:30|date|month", "where the period begins (default: 30 days before its end)"},
			{"UNTIL", "7d|14:30|date|month", "where it ends (default: now). A date or a month is included"},
			{"TYPE", "text|csv|html", "the form; -o csv and -o json work too"}, {"FILE", "path", "write the report into this new file; the endings .csv and .html choose the form"},
			{"BEGIN_TIME", "YYYY:MM:DD", "PowerHA's name for SINCE"}, {"END_TIME", "YYYY:MM:DD", "PowerHA's name for UNTIL"},
			{"TARGETS", "name,...", "as in PowerHA: the groups of these application controllers"}}}
}

func viewReport(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if len(t.Names) > 0 && strings.EqualFold(t.Names[0], clutils.Availability) {
		return viewAvailability(ctx, s, strings.Join(t.Names[1:], ","))
	}
	if len(t.Names) > 1 || len(s.Set) > 0 {
		return exit.Fail(exit.Incorrect, "only the report availability takes a group or attributes, as in: clmgr view report availability SINCE=7d")
	}
	return clutils.ViewReport(ctx, s, t.Name())
}

// viewAvailability shows how long the groups served.
func viewAvailability(ctx context.Context, s *session.Session, groups string) (err error) {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	q := api.AvailabilityQuery{Groups: groups}
	if q.Since, _, err = takeMoment(s, "SINCE", "BEGIN_TIME"); err != nil {
		return err
	}
	if _, q.Until, err = takeMoment(s, "UNTIL", "END_TIME"); err != nil {
		return err
	}
	form, _ := s.Take("TYPE")
	path, toFile := s.Take("FILE")
	if ending := strings.ToLower(filepath.Ext(path)); form == "" && s.Form == session.FormText && (ending == ".csv" || ending == ".html") {
		form = ending[1:]
	}
	if form = strings.ToLower(form); !slices.Contains([]string{"", "text", "csv", "html"}, form) {
		return exit.Fail(exit.Incorrect, "TYPE=%s: use text, csv or html", console.Printable(form))
	} else if form == "csv" {
		s.Form, s.CSV = session.FormColon, true
	}
	if targets, ok := s.Take("TARGETS"); ok {
		if q.Groups, err = groupsOf(ctx, s, strings.Trim(groups+","+targets, ",")); err != nil {
			return err
		}
	}
	report, err := s.Client.Availability(ctx, q)
	if err != nil {
		return err
	}
	if !toFile {
		return writeAvailability(s, &report, form == "html")
	}
	var text bytes.Buffer
	into := *s
	into.Out = &text
	if err := writeAvailability(&into, &report, form == "html"); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return exit.Fail(exit.Failed, "cannot write the report: %v; name a new file with FILE=", err)
	}
	_, err = text.WriteTo(f)
	return cmp.Or(err, f.Close())
}

// takeMoment reads an attribute that has two names. A date or a month lasts from first until last.
func takeMoment(s *session.Session, names ...string) (first, last time.Time, err error) {
	for _, name := range names {
		if text, given := s.Take(name); given {
			var ok bool
			if first, last, ok = periodOf(text, time.Now().In(s.Env.Location)); !ok {
				return first, last, exit.Fail(exit.Incorrect, "%s=%s: %s", name, console.Printable(text), timeForms)
			}
		}
	}
	return first, last, nil
}

const timeForms = "use an age (2h, 7d), a time (14:30, \"2027-01-31 14:30\"), a date (2027-01-31) or a month (2027-01)"

// periodOf is momentOf with the end of a day or a month.
func periodOf(text string, now time.Time) (first, last time.Time, ok bool) {
	for _, form := range []string{time.DateOnly, "2006:1:2"} {
		if day, err := time.ParseInLocation(form, text, now.Location()); err == nil {
			return day, day.AddDate(0, 0, 1), true
		}
	}
	if month, err := time.ParseInLocation("2006-01", text, now.Location()); err == nil {
		return month, month.AddDate(0, 1, 0), true
	}
	if _, err := strconv.Atoi(text); err == nil { // a year, or a number without its unit
		return first, last, false
	}
	if first, ok = momentOf(text, now); strings.EqualFold(text, "today") || strings.EqualFold(text, "yesterday") {
		return first, first.AddDate(0, 0, 1), ok
	}
	return first, first, ok
}

// groupsOf replaces the application controllers in a list by their groups.
func groupsOf(ctx context.Context, s *session.Session, list string) (string, error) {
	st, err := s.Client.Status(ctx)
	var groups []string
	for _, name := range strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' }) {
		if i := slices.IndexFunc(st.Groups, func(g api.Group) bool {
			return slices.ContainsFunc(g.Resources, func(r api.Resource) bool { return r.Kind == "application" && r.Name == name })
		}); i >= 0 {
			name = st.Groups[i].Name
		}
		if !slices.Contains(groups, name) {
			groups = append(groups, name)
		}
	}
	return strings.Join(groups, ","), err
}

func writeAvailability(s *session.Session, report *api.Availability, asHTML bool) error {
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, report)
	}
	head, rows, notes := overview.Availability(report, s.Env.Location)
	var records []session.Record
	for i := range report.Groups {
		records = append(records, availabilityRecord(&report.Groups[i], report.Until, s.Env.Location))
	}
	switch {
	case asHTML:
		writeHTMLTable(s.Out, head, rows, notes)
	case s.Form != session.FormText || len(s.Attrs) > 0:
		return s.PrintChosen("availability", records)
	case len(records) == 0:
		fmt.Fprintln(s.Out, "There is no resource group yet.")
	default:
		if i := slices.IndexFunc(report.Groups, func(g api.GroupAvailability) bool { return g.LongestAt != nil }); i >= 0 {
			g := &report.Groups[i]
			notes = append(notes, fmt.Sprintf("To see the cause of an outage: clmgr explain outage %s %q", g.Group, g.LongestAt.Add(time.Second).In(s.Env.Location).Format(time.DateTime)))
		}
		fmt.Fprintf(s.Out, "%s\n\n%s%s", head, console.Columns(rows, s.Wrap), phrase.If(len(notes) > 0, "\n"+strings.Join(notes, "\n")+"\n"))
	}
	return nil
}

func availabilityRecord(g *api.GroupAvailability, until time.Time, zone *time.Location) session.Record {
	number := func(f *float64) string {
		if f == nil {
			return ""
		}
		return strconv.FormatFloat(*f, 'f', -1, 64)
	}
	longestAt := ""
	if g.LongestAt != nil {
		longestAt = g.LongestAt.In(zone).Format(time.RFC3339)
	}
	return session.Record{{"GROUP", g.Group}, {"SINCE", g.Since.In(zone).Format(time.RFC3339)}, {"UNTIL", until.In(zone).Format(time.RFC3339)},
		{"PERCENT", number(g.Percent)}, {"PERCENT_WITHOUT_PLANNED", number(g.PercentWithoutPlanned)}, {"SERVED_SECONDS", number(&g.ServedSeconds)},
		{"UNPLANNED_SECONDS", number(&g.UnplannedSeconds)}, {"PLANNED_SECONDS", number(&g.PlannedSeconds)}, {"UNKNOWN_SECONDS", number(&g.UnknownSeconds)},
		{"OUTAGES", strconv.Itoa(g.Outages)}, {"LONGEST_SECONDS", number(&g.LongestSeconds)}, {"LONGEST_AT", longestAt},
		{"MEAN_RECOVERY_SECONDS", number(&g.MeanRecoverySeconds)}}
}

func writeHTMLTable(w io.Writer, title string, rows [][]string, notes []string) {
	fmt.Fprintf(w, "<!DOCTYPE html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n<title>%s</title>\n<h1>%[1]s</h1>\n<table>\n", html.EscapeString(title))
	tag := "th"
	for _, row := range rows {
		fmt.Fprint(w, "<tr>")
		for _, cell := range row {
			fmt.Fprintf(w, "<%s>%s</%[1]s>", tag, html.EscapeString(cell))
		}
		fmt.Fprintln(w, "</tr>")
		tag = "td"
	}
	fmt.Fprintf(w, "</table>\n<p>%s</p>\n</html>\n", html.EscapeString(strings.Join(notes, " ")))
}
