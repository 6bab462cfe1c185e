package phrase

import (
	"strings"
	"unicode/utf8"
)

// Wrap fills lines of at most width characters with a text's words; 0 means no limit. It puts first before the first line,
// and rest before the others. A word that is too long has a line of its own.
func Wrap(text, first, rest string, width int) []string {
	var out []string
	line, gap := first, ""
	for word := range strings.FieldsSeq(text) {
		if gap != "" && width > 0 && utf8.RuneCountInString(line)+1+utf8.RuneCountInString(word) > width {
			out, line, gap = append(out, line), rest, ""
		}
		line, gap = line+gap+word, " "
	}
	return append(out, line)
}

// Fit is Wrap for a line of a full-screen program, which keeps its columns and may not pass the edge. So a word that is too
// long is cut.
func Fit(line string, indent, width int) []string {
	var out []string
	text := []rune(line)
	for len(text) > width && width > indent+1 {
		at := width
		for at > indent && text[at] != ' ' {
			at--
		}
		if at == indent || strings.TrimSpace(string(text[:at])) == "" {
			at = width
		}
		out = append(out, strings.TrimRight(string(text[:at]), " "))
		text = []rune(strings.Repeat(" ", indent) + strings.TrimLeft(string(text[at:]), " "))
	}
	return append(out, string(text))
}
