package verdict

import (
	"regexp"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// A Line is one line for a terminal, with the severity of its subject.
type Line struct {
	Text     string
	Severity api.Severity
}

// Lines returns the headline, followed by each problem with its cause and the next command, wrapped at width (0
// disables wrapping). Times are shown in place's zone; now decides whether they need a date.
func (v *Verdict) Lines(width int, place *time.Location, now time.Time) []Line {
	var out []Line
	if v.Headline != "" {
		out = fold(v.Headline, "", "  ", width, v.Severity)
	}
	for i := range v.Problems {
		out = append(out, lines(&v.Problems[i], width, place, now)...)
	}
	return out
}

// Next says in one line what to do about a problem: the advice with its command.
func Next(p *api.Problem) string {
	if p.Advice == "" || p.Command == "" {
		return p.Advice + p.Command
	}
	return p.Advice + ": " + p.Command
}

func lines(p *api.Problem, width int, place *time.Location, now time.Time) []Line {
	what := LocalTimes(p.What, place, now)
	if p.Since != nil {
		what += " (since " + clock(p.Since.In(place), now.In(place)) + ")"
	}
	const indent = "  "
	out := fold(string(p.Severity)+": "+what, "", indent, width, p.Severity)
	if p.Why != "" && !strings.Contains(p.What, p.Why) {
		out = append(out, fold("Cause: "+LocalTimes(p.Why, place, now), indent, indent, width, p.Severity)...)
	}
	if p.Command == "" {
		if p.Advice != "" {
			out = append(out, fold(p.Advice, indent, indent, width, p.Severity)...)
		}
		return out
	}
	if p.Advice != "" {
		out = append(out, fold(p.Advice+":", indent, indent, width, p.Severity)...)
	}
	return append(out, Line{indent + indent + plain(p.Command), p.Severity}) // never broken, so that it can be copied
}

// moment matches a time as the daemon writes it into a sentence.
var moment = regexp.MustCompile(`\b(since|at|until) \d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ`)

// LocalTimes rewrites the times in a sentence for a person. The daemon writes UTC, because it does not know the reader's
// time zone.
func LocalTimes(sentence string, place *time.Location, now time.Time) string {
	return moment.ReplaceAllStringFunc(sentence, func(found string) string {
		word, stamp, _ := strings.Cut(found, " ")
		t, err := time.Parse(time.RFC3339, stamp)
		if err != nil {
			return found
		}
		return word + " " + clock(t.In(place), now.In(place))
	})
}

func clock(t, now time.Time) string {
	if t.YearDay() == now.YearDay() && t.Year() == now.Year() {
		return t.Format("15:04:05")
	}
	return t.Format("2006-01-02 15:04")
}

// fold breaks a text between words; a word that is too long for a line has one of its own.
func fold(text, first, rest string, width int, severity api.Severity) []Line {
	var out []Line
	line := first
	for word := range strings.FieldsSeq(plain(text)) {
		empty := line == first && len(out) == 0 || line == rest && len(out) > 0
		if !empty && width > 0 && utf8.RuneCountInString(line)+1+utf8.RuneCountInString(word) > width {
			out = append(out, Line{line, severity})
			line, empty = rest, true
		}
		if !empty {
			line += " "
		}
		line += word
	}
	return append(out, Line{line, severity})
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
