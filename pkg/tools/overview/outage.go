package overview

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// An Account tells an outage.
type Account struct {
	Headline, Since string // Since says what came after it
	Sections        []Section
	Hidden          int // lines that were left out
}

// A Section is a part of an account.
type Section struct {
	Title string
	Lines []string
}

const shownChanges = 3

// TellOutage words an outage. Unless it is to be whole, it fits one screen.
func TellOutage(o *api.Outage, zone *time.Location, whole bool) (out Account) {
	clock := func(t time.Time) string { return t.In(zone).Format(time.TimeOnly) }
	section := func(title string, most int, lines ...string) {
		if len(lines) > most && !whole {
			left := len(lines) - most + 1
			lines, out.Hidden = slices.Concat(lines[:most/2], []string{fmt.Sprintf("... %d more", left)}, lines[most/2+left:]), out.Hidden+left
		}
		if len(lines) > 0 {
			out.Sections = append(out.Sections, Section{title, lines})
		}
	}
	out.Headline = outageHeadline(o, zone)
	switch ago := phrase.Lasting(max(time.Since(o.To), time.Second).Round(time.Second)); {
	case o.Ongoing:
	case o.Later != nil:
		out.Since = fmt.Sprintf("That ended %s ago. Its newest interruption (%s) began at %s.", ago, o.Later.State, o.Later.From.In(zone).Format(time.DateTime))
	default:
		out.Since = fmt.Sprintf("That ended %s ago. Its monitors have seen no interruption since.", ago)
	}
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
		changes, out.Hidden = changes[before-shownChanges:], out.Hidden+before-shownChanges
	}
	for _, e := range o.Events {
		told := slices.Contains([]string{"node_dead", "node_down", "server_restart"}, e.Kind) // by the steps and the causes
		if e.ID != o.FirstSign.ID && (whole || !told) {
			events = append(events, clock(e.Time)+"  "+e.Sentence)
		}
	}
	for _, step := range o.Steps {
		steps = append(steps, fmt.Sprintf("%s  %10s  %s%s", clock(step.From), Lasting(step.Seconds), phrase.If(step.Group != o.Group, step.Group+": "), step.What))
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
	return out
}

func outageHeadline(o *api.Outage, zone *time.Location) string {
	from, length := o.From.In(zone).Format(ZonedTime), Lasting(o.Seconds)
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
