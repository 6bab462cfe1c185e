package health

import (
	"regexp"
	"strings"
	"time"
	"unicode"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A Line is one line for a terminal, with the severity of its subject.
type Line struct {
	Text     string
	Severity api.Severity
}

// Lines returns the headline, followed by each cause with its effects and the next command, wrapped at width (0
// disables wrapping). Times are shown in place's zone; now decides whether they need a date.
func (v *Verdict) Lines(width int, place *time.Location, now time.Time) []Line {
	out := v.Heading(width)
	for _, e := range v.Entries() {
		out = append(out, e.Lines(width, place, now)...)
	}
	return out
}

// Heading returns the first of those lines.
func (v *Verdict) Heading(width int) []Line {
	if v.Headline == "" {
		return nil
	}
	return Fold(string(v.Summary)+": "+v.Brief(), "", indent, width, v.Severity)
}

// Next says in one line what to do about a problem: the advice with its command.
func Next(p *api.Problem) string {
	if p.Advice == "" || p.Command == "" {
		return p.Advice + p.Command
	}
	return p.Advice + ": " + p.Command
}

const indent = "  "

// Lines returns the entry as Verdict.Lines shows it.
func (e *Entry) Lines(width int, place *time.Location, now time.Time) []Line {
	var out []Line
	add := func(text, first, rest string) {
		out = append(out, Fold(LocalTimes(text, place, now), first, rest, width, e.Severity)...)
	}
	what := string(e.Severity) + ": " + e.Root.What
	if e.Root.Since != nil {
		what += " (since " + Clock(*e.Root.Since, place, now) + ")"
	}
	add(what, "", indent)
	if cause := e.Cause(); cause != "" {
		add("Cause: "+cause, indent, indent)
	}
	for _, text := range e.Consequences() {
		add("So: "+text, indent, indent+indent)
	}
	for _, p := range e.Remedies() {
		if p.Advice != "" && p.Command == "" {
			add(p.Advice, indent, indent)
		} else if p.Advice != "" {
			add(p.Advice+":", indent, indent)
		}
		if p.Command != "" {
			out = append(out, Line{indent + indent + plain(p.Command), e.Severity}) // never broken, so that it can be copied
		}
	}
	return out
}

// Cause returns the reason for the entry's root, unless its own sentence has that.
func (e *Entry) Cause() string { return phrase.If(addsWhy(&e.Root), withoutEchoes(e.Root.Why)) }

// Consequences has a sentence for each effect.
func (e *Entry) Consequences() (out []string) {
	urgent := e.Urgent()
	for i := range e.Effects {
		p := &e.Effects[i]
		out = append(out, p.What+phrase.If(p == urgent && addsWhy(p) && !sharesCause(p.Why, e.Root.Why), ": "+withoutEchoes(p.Why)))
	}
	return out
}

func addsWhy(p *api.Problem) bool { return !strings.Contains(p.What, p.Why) }

// moment matches a time as the daemon writes it into a sentence.
var moment = regexp.MustCompile(`\b(since|at|until) \d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ`)

// LocalTimes rewrites the times in a sentence for a person. The daemon writes UTC, because it does not know the reader's
// time zone.
func LocalTimes(sentence string, place *time.Location, now time.Time) string {
	return RewriteTimes(sentence, func(t time.Time) string { return Clock(t, place, now) })
}

// RewriteTimes is like LocalTimes, with any form.
func RewriteTimes(sentence string, write func(time.Time) string) string {
	return moment.ReplaceAllStringFunc(sentence, func(found string) string {
		word, stamp, _ := strings.Cut(found, " ")
		t, err := time.Parse(time.RFC3339, stamp)
		if err != nil {
			return found
		}
		return word + " " + write(t)
	})
}

// Clock writes a time, with its date unless that is the date of now.
func Clock(t time.Time, place *time.Location, now time.Time) string {
	if t, now = t.In(place), now.In(place); t.YearDay() == now.YearDay() && t.Year() == now.Year() {
		return t.Format("15:04:05")
	}
	return t.Format("2006-01-02 15:04")
}

// Fold breaks a text between words, and puts first or rest before each line. A word that is too long for a line has one of its own.
func Fold(text, first, rest string, width int, severity api.Severity) []Line {
	var out []Line
	for _, line := range phrase.Wrap(plain(text), first, rest, width) {
		out = append(out, Line{line, severity})
	}
	return out
}

// plain keeps control characters from program output away from the terminal.
func plain(s string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\n' || r == '\t':
			return ' '
		case unicode.IsControl(r):
			return '?'
		}
		return r
	}, s)
}
