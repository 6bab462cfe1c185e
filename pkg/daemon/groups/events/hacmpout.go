package events

import (
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// The text of hacmp.out. It uses PowerHA's lines, which administrators and their scripts know (docs/tasks/events.md).

const ruler = "----------------------------------------------------------------------------\n"

func stamp(t time.Time) string { return t.Format("Jan _2 2006 15:04:05") }

func preamble(o *occurrence) string {
	return "\n                        Holdfast Event Preamble\n" + ruler +
		title(o) + "\n" + ruler
}

// title returns the sentence of the preamble.
func title(o *occurrence) string {
	if o.sentence != "" {
		return redact.Bounded(phrase.OneLine(o.sentence), maxLine)
	}
	if k := cluster.FindEvent(o.name); k != nil {
		return strings.TrimSpace(k.Doc + ": " + strings.TrimSpace(o.group+" "+o.resource))
	}
	return o.name
}

// eventSummary returns PowerHA's summary block for an event: what was done, to what, and by which script.
func eventSummary(o *occurrence, end time.Time) string {
	var b strings.Builder
	b.WriteString("\n                        Holdfast Event Summary\n" + ruler)
	fmt.Fprintf(&b, "Event: TE_%s\nStart time: %s\n\nEnd time: %s\n\n", strings.ToUpper(o.name), o.began.Format(time.ANSIC), end.Format(time.ANSIC))
	b.WriteString("Action:                         Resource:                       Script Name:\n" + ruler)
	if len(o.actions) == 0 {
		b.WriteString("No resources changed as a result of this event\n")
	}
	for _, a := range o.actions {
		b.WriteString(a)
	}
	b.WriteString(ruler)
	return b.String()
}

func action(what, resource, script string) string {
	return fmt.Sprintf("%-31s %-31s %s\n", what+":", resource, script)
}

// workLines returns PowerHA's lines for finished work.
func workLines(o *occurrence, err error) []string {
	what, title, short, script := "resource", "Resource", "resource", o.name
	if o.resource == "" {
		what, title, short, script = "resource group", "Resource group", "group", "process_resources"
	}
	begun, done := "Acquiring "+what, title+" online"
	if releasing(o.name) {
		begun, done = "Releasing "+what, title+" offline"
	}
	if err != nil {
		done = "Error encountered with " + short
	}
	return []string{action(begun, o.object(), script), action(done, o.object(), script)}
}

// object returns the subject of an event, for the summary.
func (o *occurrence) object() string {
	switch {
	case o.resource != "":
		return o.resource
	case o.group != "":
		return o.group
	}
	return o.node
}
