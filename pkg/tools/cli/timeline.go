package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// queryTimeline shows where the groups ran, and how long their outages were.
func queryTimeline(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	line, err := s.Client.Timeline(ctx)
	if err != nil {
		return err
	}
	if name := t.Name(); name != "" {
		if _, known := line.Groups[name]; !known {
			return exit.Fail(exit.NoMatch, "the timeline has no group %q; clmgr query timeline shows all", name)
		}
		maps.DeleteFunc(line.Groups, func(group string, _ []api.Span) bool { return group != name })
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, line)
	}
	var records []session.Record
	rows := []string{fmt.Sprintf("%-12s %-19s %10s  %s", "Group", "From", "For", "State")}
	for _, group := range slices.Sorted(maps.Keys(line.Groups)) {
		for _, span := range withGaps(line.Groups[group]) {
			from, lasted, nodes := span.From.In(s.Env.Location).Format(time.DateTime), span.To.Sub(span.From), strings.Join(span.Nodes, ",")
			records = append(records, session.Record{{"GROUP", group}, {"FROM", from}, {"SECONDS", strconv.FormatFloat(lasted.Seconds(), 'f', 1, 64)},
				{"STATE", string(span.State)}, {"NODES", nodes}, {"WHY", span.Why}})
			if lasted = lasted.Round(time.Second / 10); lasted >= time.Minute {
				lasted = lasted.Round(time.Second)
			}
			rows = append(rows, fmt.Sprintf("%-12s %s %10s  %s", group, from, lasted, span.State)+
				phrase.If(nodes != "", " on "+nodes)+phrase.If(span.Why != "", ": "+span.Why))
		}
	}
	if s.Form != session.FormText || len(s.Attrs) > 0 {
		return s.PrintChosen("timeline", records)
	}
	if len(records) == 0 { // bare column heads would look like a week without outages
		rows = []string{"Nothing is recorded yet."}
	}
	for _, row := range rows {
		fmt.Fprintln(s.Out, console.Printable(row))
	}
	return nil
}

// withGaps gives a row to each time between two spans. A reader who adds up the outages would overlook it otherwise.
func withGaps(spans []api.Span) (out []api.Span) {
	for i, span := range spans {
		if i > 0 && span.From.Sub(spans[i-1].To) >= time.Second/10 {
			out = append(out, api.Span{From: spans[i-1].To, To: span.From, State: api.SpanUnknown, Why: "no running node has a record of this time"})
		}
		out = append(out, span)
	}
	return out
}
