package cli

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// explainAny tells "explain outage GROUP" from the other forms. A group that is called outage keeps its own.
func explainAny(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if len(t.Names) == 0 {
		return exit.Fail(exit.Missing, "explain needs a name; usage: %s", t.Usage())
	}
	if strings.EqualFold(t.Names[0], "outage") {
		look, cancel := s.Limited(ctx)
		defer cancel()
		st, err := s.Client.Status(look)
		switch {
		case err != nil:
			return err
		case st.Group(t.Names[0]) != nil && (len(t.Names) == 1 || len(t.Names) == 2 && st.Node(t.Names[1]) != nil):
		case len(t.Names) > 1:
			return explainOutage(look, s, t.Names[1], strings.Join(t.Names[2:], " "))
		case len(st.Groups) == 1:
			return explainOutage(look, s, st.Groups[0].Name, "")
		default:
			return exit.Fail(exit.Missing, "explain outage needs a group: clmgr explain outage GROUP [TIME]; the groups are: %s", someGroups(goal.GroupNames(&st)))
		}
	}
	if len(t.Names) > 2 {
		return exit.Fail(exit.Incorrect, "explain: unexpected word %q; usage: %s", t.Names[2], t.Usage())
	}
	return explainGroupOrCode(ctx, s, t)
}

// explainOutage tells the newest outage of a group, or the one at a time.
func explainOutage(ctx context.Context, s *session.Session, group, when string) error {
	q := api.OutageQuery{Group: group}
	if when != "" {
		first, last, ok := periodOf(when, time.Now().In(s.Env.Location))
		if !ok {
			return exit.Fail(exit.Incorrect, "explain outage: %q is not a time; %s", when, timeForms)
		}
		q.At = first.Add(last.Sub(first) / 2)
	}
	o, err := s.Client.Outage(ctx, q)
	if err != nil {
		return err
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, o)
	}
	if !q.At.IsZero() && (q.At.Before(o.From.Add(-time.Minute)) || q.At.After(o.To.Add(time.Minute))) {
		fmt.Fprintf(s.Out, "No interruption is recorded at %s. This is the nearest.\n", q.At.In(s.Env.Location).Format(zonedTime))
	}
	writeOutage(s.Out, &o, s.Env.Location, s.Verbose)
	return nil
}

const shownChanges = 3

func writeOutage(w io.Writer, o *api.Outage, zone *time.Location, whole bool) {
	clock := func(t time.Time) string { return t.In(zone).Format(time.TimeOnly) }
	hidden := 0
	section := func(title string, most int, lines ...string) {
		if len(lines) > most && !whole {
			left := len(lines) - most + 1
			lines, hidden = slices.Concat(lines[:most/2], []string{fmt.Sprintf("... %d more", left)}, lines[most/2+left:]), hidden+left
		}
		if len(lines) > 0 {
			fmt.Fprintln(w, title)
		}
		for _, line := range lines {
			fmt.Fprintln(w, "  "+console.Printable(line))
		}
	}
	fmt.Fprintln(w, console.Printable(outageHeadline(o, zone)))
	switch ago := phrase.Lasting(max(time.Since(o.To), time.Second).Round(time.Second)); {
	case o.Ongoing:
	case o.Later != nil:
		fmt.Fprintf(w, "That ended %s ago. Its newest interruption (%s) began at %s.\n", ago, o.Later.State, o.Later.From.In(zone).Format(time.DateTime))
	default:
		fmt.Fprintf(w, "That ended %s ago. Its monitors have seen no interruption since.\n", ago)
	}
	fmt.Fprintln(w)
	section("Cause", 5, o.Causes...)
	if o.FirstSign.Kind != "" {
		section("First sign", 1, clock(o.FirstSign.Time)+"  "+o.FirstSign.Sentence)
	}
	var changes, events, steps, silent []string
	before := 0 // of the changes
	change := func(at time.Time, what string) {
		if changes = append(changes, clock(at)+"  "+what); !at.After(o.From.Add(time.Second)) {
			before++
		}
	}
	for _, c := range o.Commands {
		change(c.Time, fmt.Sprintf("%s on %s: %s", c.Signature(), c.Node, c.What))
	}
	for _, e := range o.Changes {
		if len(o.Commands) == 0 {
			change(e.Time, e.Sentence)
		}
	}
	if before > shownChanges && !whole { // the last ones are the likeliest cause
		changes, hidden = changes[before-shownChanges:], before-shownChanges
	}
	for _, e := range o.Events {
		told := slices.Contains([]string{"node_dead", "node_down", "server_restart"}, e.Kind) // by the steps and the causes
		if e.ID != o.FirstSign.ID && (whole || !told) {
			events = append(events, clock(e.Time)+"  "+e.Sentence)
		}
	}
	for _, step := range o.Steps {
		steps = append(steps, fmt.Sprintf("%s  %10s  %s%s", clock(step.From), lasting(step.Seconds), phrase.If(step.Group != o.Group, step.Group+": "), step.What))
	}
	for _, node := range slices.Sorted(maps.Keys(o.Silent)) {
		silent = append(silent, node+": "+o.Silent[node])
	}
	section("Warnings and errors", 4, events...)
	if len(changes) == 0 {
		changes = []string{"none"}
	}
	section("Changes and commands, from half an hour before", 2*shownChanges, changes...)
	section("Steps", 9, steps...)
	if o.State == api.SpanOutage {
		section("What would have made it shorter", 3, o.Shorter...)
	}
	section("Could not ask", 3, silent...)
	if hidden > 0 {
		fmt.Fprintln(w, "To see all lines, add -v.")
	}
}

func outageHeadline(o *api.Outage, zone *time.Location) string {
	from, length := o.From.In(zone).Format(zonedTime), lasting(o.Seconds)
	kind := phrase.If(o.State == api.SpanPlanned || o.State == api.SpanStopped, ", as planned")
	text := fmt.Sprintf("%s did not serve for %s%s, from %s.", o.Group, length, kind, from)
	switch {
	case o.State == api.SpanUnknown:
		text = fmt.Sprintf("%s is not known to serve since %s, for %s. It is down unless other nodes have a quorum.", o.Group, from, length)
	case o.Ongoing:
		text = fmt.Sprintf("%s has not served since %s%s, for %s so far.", o.Group, from, kind, length)
	}
	moved := o.After != nil && !slices.Equal(o.Before, o.After)
	return text + phrase.If(o.Before != nil, " It ran on "+phrase.And(o.Before)+phrase.If(moved, ", and then on "+phrase.And(o.After))+".")
}
