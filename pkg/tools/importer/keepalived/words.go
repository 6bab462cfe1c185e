package keepalived

import (
	"regexp"
	"strconv"
	"strings"
)

// uncomment removes a comment, which begins with # or ! outside double quotes. A backslash at the end of the line
// survives it, because it continues a definition.
func uncomment(line string) string {
	var out []byte
	quoted := false
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case c == '\\' && i+1 < len(line):
			if i++; quoted || line[i] != '#' && line[i] != '!' {
				out = append(out, c)
			}
			out = append(out, line[i])
		case !quoted && (c == '#' || c == '!') && !strings.HasSuffix(line[:i], "{{"):
			if strings.HasSuffix(line, `\`) {
				out = append(out, '\\')
			}
			i = len(line)
		default:
			quoted = quoted != (c == '"')
			out = append(out, c)
		}
	}
	text := strings.TrimSpace(string(out))
	if text == `\` {
		return " " + text // Inside a definition it is an empty line, and not the end.
	}
	return text
}

// placeholder matches the marks of template languages. They stay in one word, although they hold braces and blanks.
var placeholder = regexp.MustCompile(`^(\{\{\{?[^{}]*\}?\}\}|\$\{[^{}]*\}|\{%.*?%\}|<%.*?%>)`)

func placeholderAt(text string) int {
	if len(text) < 2 || !strings.Contains("{{ ${ {% <%", text[:2]) {
		return 0
	}
	return len(placeholder.FindString(text[:min(len(text), 200)]))
}

// pieces cuts a line before and after each brace outside double quotes.
func pieces(line string) []string {
	var out []string
	add := func(piece string) {
		if piece = strings.TrimSpace(piece); piece != "" {
			out = append(out, piece)
		}
	}
	start, quoted := 0, false
	for i := 0; i < len(line); i++ {
		switch c, skip := line[i], placeholderAt(line[i:]); {
		case skip > 0:
			i += skip - 1
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case !quoted && (c == '{' || c == '}'):
			add(line[start:i])
			add(line[i : i+1])
			start = i + 1
		}
	}
	add(line[start:])
	return out
}

// split cuts text into words. Both kinds of quotes join words, and a backslash escapes, also inside them.
func split(text string) (words []string, closed bool) {
	var word []byte
	var quote byte
	begun := false
	for i := 0; i < len(text); i++ {
		c, skip := text[i], placeholderAt(text[i:])
		switch {
		case skip > 0:
			word = append(word, text[i:i+skip]...)
			i += skip - 1
		case c == '\\' && i+1 < len(text):
			char, length := unescape(text[i+1:])
			word = append(word, char)
			i += length
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		case quote != 0 && c == quote:
			quote = 0
		case quote == 0 && strings.IndexByte(" \t\f\v", c) >= 0:
			if begun {
				words, word, begun = append(words, string(word)), nil, false
			}
			continue
		default:
			word = append(word, c)
		}
		begun = true
	}
	if begun {
		words = append(words, string(word))
	}
	return words, quote == 0
}

var numericEscape = regexp.MustCompile(`^(?:[0-7]{1,3}|x[0-9a-fA-F]{1,2})`)

// unescape returns the byte for the text after a backslash, and how much of the text it has used.
func unescape(text string) (char byte, length int) {
	if i := strings.IndexByte("abEfnrtv", text[0]); i >= 0 {
		return "\a\b\x1b\f\n\r\t\v"[i], 1
	}
	digits := numericEscape.FindString(text)
	if n, err := strconv.ParseUint("0"+digits, 0, 8); digits != "" && err == nil {
		return byte(n), len(digits)
	}
	return text[0], 1
}
