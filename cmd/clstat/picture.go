package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/gdamore/tcell/v3"
	"github.com/gdamore/tcell/v3/color"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/tools/overview"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// The live display has the cluster's verdict on its first line, then PowerHA's layout, then the problems and what to do
// about them. A wide terminal also shows the newest events on the right.

const (
	eventsFrom  = 130 // columns that a terminal needs for the events
	pictureCols = 80  // of PowerHA's picture beside them
	keptEvents  = 200
)

// live returns the lines of the live display for a width.
func (v view) live(width int) []line {
	p := &page{}
	var rest []health.Line
	if v.status != nil {
		j := health.Judge(v.status)
		if old := v.age(); v.err != nil {
			j = health.Unknown(health.NotKnown, old)
		}
		if v.summary {
			return v.overview(&j, width)
		}
		all := j.Lines(width, time.Local, v.now)
		first := len(j.Heading(width))
		for _, l := range all[:first] {
			p.lines = append(p.lines, line{l.Text, true, j.Severity})
		}
		if a := j.Alarms(); len(a) > 0 {
			p.lines = append(p.lines, line{text: "  " + health.Next(&a[0])}.fold(width)...)
		}
		p.add("")
		rest = all[first:]
	}
	for _, l := range v.picture() {
		p.lines = append(p.lines, l.fold(width)...)
	}
	if len(rest) > 0 {
		p.add("")
	}
	for _, l := range rest {
		p.lines = append(p.lines, line{text: l.Text})
	}
	return p.lines
}

// overview returns the lines of clmgr status.
func (v view) overview(j *health.Verdict, width int) (out []line) {
	for _, l := range (overview.Screen{Width: width, Place: time.Local, Now: v.now}).Lines(v.status, j) {
		out = append(out, line{text: l.Text})
	}
	out[0].marked, out[0].severity = true, j.Severity
	if v.err != nil {
		out = slices.Insert(out, 1, line{text: j.Detail}.fold(width)...)
	}
	return out
}

// fold wraps a long line, aligning the continuation with its last column.
func (l line) fold(width int) []line {
	left := len(l.text) - len(strings.TrimLeft(l.text, " ")) + 2
	indent := strings.LastIndex(l.text, "State:") + 2
	if indent < left || indent > width/2 {
		indent = left
	}
	return l.as(phrase.Fit(l.text, indent, width))
}

// as returns lines with these texts and l's colour.
func (l line) as(texts []string) (out []line) {
	for _, text := range texts {
		out = append(out, line{text, l.marked, l.severity})
	}
	return out
}

// history returns the lines for the latest events, newest first.
func (v view) history(width, rows int) []line {
	out := []line{{text: "Events, the newest first"}}
	for i := len(v.events) - 1; i >= 0 && len(out) < rows; i-- {
		e := &v.events[i]
		text := api.Printable(fmt.Sprintf("%s %s", e.Time.Local().Format("15:04:05"), problem.Plain(e.Sentence)))
		l := line{text: text, severity: e.Severity}
		if l.severity == api.SeverityInfo {
			l.severity = ""
		}
		for k, part := range l.as(phrase.Wrap(text, "", strings.Repeat(" ", len("15:04:05 ")), width)) {
			if k == 3 { // the rest is in clmgr query event
				break
			}
			out = append(out, part)
		}
	}
	return out[:min(len(out), max(rows, 0))]
}

// A palette colours words. The words carry the same information for users who see no colours.
type palette struct{ plain bool }

func newPalette(ascii bool) palette { return palette{ascii || os.Getenv("NO_COLOR") != ""} }

func (p palette) of(severity api.Severity, style tcell.Style) tcell.Style {
	if p.plain {
		return style
	}
	switch severity {
	case api.SeverityError:
		return style.Foreground(color.Red)
	case api.SeverityWarning, api.SeverityUnknown:
		return style.Foreground(color.Olive)
	}
	return style
}

// severityOf returns the severity of an upper-case word.
func severityOf(word string) api.Severity {
	switch strings.Trim(word, ":;,.()") {
	case "ERROR", "DOWN", "FAILED", "DEAD":
		return api.SeverityError
	case "WARNING", "UNKNOWN", "STALE", "UNSTABLE":
		return api.SeverityWarning
	}
	return ""
}
