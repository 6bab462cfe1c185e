package discover

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// The classes of the commands.
const (
	AgentClass      = "agent"
	FenceAgentClass = "fence_agent"
)

// Query implements clmgr query agent and clmgr query fence_agent.
func (m Machine) Query(ctx context.Context, s *session.Session, t *grammar.Target) error {
	warnIfRemote(s)
	class, list := t.Operation.Class, m.ListAgents
	if class == FenceAgentClass {
		list = m.ListFenceAgents
	}
	found := slices.DeleteFunc(list(ctx), func(d Description) bool {
		return !strings.Contains(strings.ToLower(d.Agent+"\n"+d.Summary), strings.ToLower(t.Name()))
	})
	if err := ctx.Err(); err != nil {
		return err
	}
	if len(found) == 0 && t.Name() != "" {
		return exit.Fail(exit.NotFound, "no %s of this machine has %q in its name or description; clmgr query %s lists all",
			class, t.Name(), class)
	}
	var records []session.Record
	rows := [][]string{{"AGENT", "DESCRIPTION"}}
	for _, d := range found {
		record, summary := session.Record{{"AGENT", d.Agent}, {"DESCRIPTION", d.Summary}}, d.Summary
		if class == AgentClass {
			record = append(record, session.Record{{"USABLE", strconv.FormatBool(d.Usable)}, {"NOTES", strings.Join(d.Notes, "; ")}}...)
			summary = console.Hint(!d.Usable, "(not usable) ") + summary
		}
		records, rows = append(records, record), append(rows, []string{d.Agent, summary})
	}
	switch {
	case s.Form != session.FormText || len(s.Attrs) > 0 || s.Verbose:
		return s.PrintChosen(class, records)
	case len(found) == 0:
		s.Notice("this machine has no %s", class)
	default:
		fmt.Fprint(s.Out, console.Columns(rows, unfolded))
	}
	return nil
}

// unfolded keeps each agent on one line, for grep.
func unfolded(text string, _ int) []string { return []string{text} }

// Describe implements clmgr describe agent and clmgr describe fence_agent.
func (m Machine) Describe(ctx context.Context, s *session.Session, t *grammar.Target) error {
	warnIfRemote(s)
	describe := m.DescribeAgent
	if t.Operation.Class == FenceAgentClass {
		describe = m.DescribeFenceAgent
	}
	d, err := describe(ctx, t.Name())
	switch {
	case err != nil:
		return err
	case s.Form == session.FormJSON && len(s.Attrs) == 0:
		return console.WriteJSON(s.Out, d)
	case s.Form == session.FormText && len(s.Attrs) == 0:
		printDescription(s, d)
		return nil
	}
	if !d.Usable {
		s.Warn("%s is not usable: %s", d.Agent, strings.Join(d.Notes, "; "))
	}
	var records []session.Record
	for _, p := range d.Parameters {
		records = append(records, session.Record{{"NAME", p.Name}, {"REQUIRED", strconv.FormatBool(p.Required)}, {"TYPE", p.Type},
			{"DEFAULT", p.Default}, {"VALUES", strings.Join(p.Values, ",")}, {"DESCRIPTION", p.Description}})
	}
	return s.PrintChosen("parameter", records)
}

func warnIfRemote(s *session.Session) {
	if s.Client.OverNetwork() {
		s.Warn("these are the agents of this machine, not those of the cluster's nodes; to see theirs, run the command on a node")
	}
}

func printDescription(s *session.Session, d Description) {
	paragraph := func(text string) {
		fmt.Fprintln(s.Out, "\n"+strings.Join(s.Wrap(console.Printable(text), 116), "\n"))
	}
	fmt.Fprintln(s.Out, console.Printable(d.Agent+console.Hint(d.Summary != "", " - "+d.Summary)))
	if d.Details != "" && d.Details != d.Summary {
		paragraph(d.Details)
	}
	if len(d.Parameters) > 0 {
		fmt.Fprintln(s.Out, "\nParameters:")
	}
	for _, p := range d.Parameters {
		text, facts := p.Description, p.Type
		if len(p.Values) > 0 {
			facts = strings.Join(p.Values, "|")
		}
		facts += console.Hint(p.Default != "", "; default "+p.Default)
		console.TwoColumns(s.Out, console.Printable(p.Name+console.Hint(p.Required, " (required)")),
			console.Printable(text+" ("+facts+")"), 32)
	}
	var limits []string
	for _, l := range d.TimeLimits {
		limits = append(limits, fmt.Sprintf("%s %g s", l.Action, l.Seconds))
	}
	if len(limits) > 0 {
		paragraph("Time limits, unless you set others: " + strings.Join(limits, ", "))
	}
	for i, note := range d.Notes {
		if !d.Usable && i == 0 {
			paragraph("Not usable: " + note)
		} else {
			paragraph("Note: " + note)
		}
	}
	if d.Example != "" {
		fmt.Fprintf(s.Out, "\nExample%s:\n  %s\n", console.Hint(placeholders.MatchString(d.Example), " (replace the values in capitals)"),
			console.Printable(d.Example))
	}
}

var placeholders = regexp.MustCompile(` PARAMS=| PLUGS=|@INSTANCE`)
