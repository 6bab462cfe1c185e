package console

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// OrUnknown returns s, or UNKNOWN if it is empty.
func OrUnknown(s string) string { return cmp.Or(s, api.Unknown) }

// OrDash formats a list for a table, or returns "-" if it is empty.
func OrDash(list []string) string {
	if len(list) == 0 {
		return "-"
	}
	return strings.Join(list, ",")
}

// A Folder breaks a text into lines: wrap, or a session's own, which leaves it to the terminal.
type Folder func(text string, n int) []string

// Columns lines up all but the last column, which is folded.
func Columns(rows [][]string, fold Folder) string {
	last := len(rows[0]) - 1
	width := make([]int, last)
	for _, row := range rows {
		for i := range last {
			width[i] = max(width[i], len(row[i]))
		}
	}
	var b strings.Builder
	for _, row := range rows {
		indent := 0
		for i := range last {
			fmt.Fprintf(&b, "%-*s  ", width[i], Printable(row[i]))
			indent += width[i] + 2
		}
		for i, l := range fold(Printable(row[last]), 70) {
			if i > 0 {
				b.WriteString(strings.Repeat(" ", indent))
			}
			b.WriteString(l + "\n")
		}
	}
	return b.String()
}

// OrNone formats a list for a sentence, or returns "none" if it is empty.
func OrNone(list []string) string {
	if len(list) == 0 {
		return "none"
	}
	return Join(list)
}

// PageWidth is the width of help.
const PageWidth = 80

// TwoColumns prints a term and its meaning; a long term has its meaning on the next line.
func TwoColumns(w io.Writer, term, text string, width int) {
	if len(term) > width-4 {
		for _, l := range Wrap(strings.ReplaceAll(term, "|", "|\u0000 "), PageWidth-2) { // a long choice breaks after a bar
			fmt.Fprintf(w, "  %s\n", strings.NewReplacer("\u0000 ", "", "\u0000", "").Replace(l))
		}
		term = ""
	}
	lines := WrapFor(w, text, PageWidth-width)
	for i, l := range lines {
		if i > 0 {
			term = ""
		}
		fmt.Fprintln(w, strings.TrimRight(fmt.Sprintf("  %-*s%s", width-2, term, l), " "))
	}
}

// Wrap breaks a text into lines of at most n characters, at spaces.
func Wrap(text string, n int) []string { return phrase.Wrap(text, "", "", max(n, 1)) }

// Join formats a list for a sentence: "node1, node2 and node3".
func Join(list []string) string { return phrase.And(list) }

// WriteJSON writes a document for programs.
func WriteJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

// Printable replaces terminal control characters in foreign text.
func Printable(s string) string {
	return api.PrintableText(s)
}

// ReadLine reads one line, of bounded length.
func ReadLine(r io.Reader) string {
	line, _ := bufio.NewReader(io.LimitReader(r, 4096)).ReadString('\n')
	return strings.TrimRight(line, "\r\n")
}

// Quoted escapes characters that would end a value, so that a shell that evaluates the lines sees only text.
func Quoted(v string) string { return quoter.Replace(Printable(v)) }

var quoter = strings.NewReplacer("\\", "\\\\", "\"", "\\\"", "$", "\\$", "`", "\\`", "\n", " ")

// Count formats a number with its noun: "1 node", "2 nodes".
func Count(n int, what string) string { return phrase.Count(n, what) }

// IfAny formats n unless it is 0.
func IfAny(n int, format string) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(format, n)
}

// Hint returns s if b is true, and "" otherwise.
func Hint(b bool, s string) string { return phrase.If(b, s) }

// Seconds shows an age or a length: 0.3 s, 12 s, 4 m 5 s, 60 min.
func Seconds(f float64) string {
	d := time.Duration(f * float64(time.Second))
	switch {
	case d < 10*time.Second:
		return fmt.Sprintf("%.1f s", f)
	case d < 2*time.Minute:
		return fmt.Sprintf("%d s", int(d.Seconds()))
	case d < 2*time.Hour && int(d.Seconds())%60 == 0:
		return fmt.Sprintf("%d min", int(d.Minutes()))
	case d < 2*time.Hour:
		return fmt.Sprintf("%d m %d s", int(d.Minutes()), int(d.Seconds())%60)
	case int(d.Minutes())%60 == 0:
		return fmt.Sprintf("%d h", int(d.Hours()))
	}
	return fmt.Sprintf("%d h %d m", int(d.Hours()), int(d.Minutes())%60)
}

// FirstLine returns s up to its first newline.
func FirstLine(s string) string {
	line, _, _ := strings.Cut(s, "\n")
	return line
}

// FirstReason returns the first of several reasons joined by "; ". A cause in brackets is kept whole.
func FirstReason(s string) string {
	depth := 0
	for i := range len(s) {
		switch {
		case s[i] == '(':
			depth++
		case s[i] == ')':
			depth = max(depth-1, 0)
		case depth == 0 && strings.HasPrefix(s[i:], "; "):
			return s[:i]
		}
	}
	return s
}
