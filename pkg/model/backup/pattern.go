package backup

import "strings"

// Patterns mean the same in FILES, in EXCLUDE and in a restore. They follow the shell in the C locale, as GNU tar does.
// *, ? and [...] never match a slash, but do match a leading dot. A backslash escapes the next character. A pattern
// also matches its own literal spelling, so that "a[1].txt" needs no escapes.

// IsPattern reports whether the text has characters with a special meaning.
func IsPattern(text string) bool { return strings.ContainsAny(text, `*?[\`) }

// Covers reports whether the pattern matches the path or a directory above it. Both begin at the root, whether they
// are written as /a, ./a or a.
func Covers(pattern, name string) bool {
	want, have := elements(pattern), elements(name)
	return len(want) <= len(have) && matchAll(want, have[:len(want)])
}

// Overlaps reports whether the pattern can match the directory, something in it, or a directory above it.
func Overlaps(pattern, dir string) bool {
	want, have := elements(pattern), elements(dir)
	n := min(len(want), len(have))
	return matchAll(want[:n], have[:n])
}

// Excludes reports whether one of the patterns of EXCLUDE leaves the path out. One without a slash is a name in any
// directory.
func Excludes(patterns []string, name string) bool {
	for _, p := range patterns {
		if strings.Contains(p, "/") {
			if Covers(p, name) {
				return true
			}
			continue
		}
		for _, element := range elements(name) {
			if MatchName(p, element) {
				return true
			}
		}
	}
	return false
}

func elements(name string) (out []string) {
	for element := range strings.SplitSeq(name, "/") {
		switch element {
		case "", ".":
		case "..":
			out = out[:max(0, len(out)-1)]
		default:
			out = append(out, element)
		}
	}
	return out
}

func matchAll(patterns, names []string) bool {
	for i, p := range patterns {
		if !MatchName(p, names[i]) {
			return false
		}
	}
	return true
}

// MatchName reports whether a pattern matches a name. Neither has a slash.
func MatchName(pattern, name string) bool {
	if pattern == name {
		return true
	}
	p, n, star, resume := 0, 0, -1, 0
	for n < len(name) {
		if p < len(pattern) && pattern[p] == '*' {
			p++
			star, resume = p, n
		} else if width, ok := matchByte(pattern[p:], name[n]); ok {
			p, n = p+width, n+1
		} else if star >= 0 {
			resume++
			p, n = star, resume
		} else {
			return false
		}
	}
	return strings.Trim(pattern[p:], "*") == ""
}

// matchByte matches a byte against the start of a pattern and returns how much of the pattern it consumed.
func matchByte(pattern string, c byte) (width int, ok bool) {
	switch {
	case pattern == "":
		return 0, false
	case pattern[0] == '?':
		return 1, true
	case pattern[0] == '[':
		if width, ok = matchSet(pattern, c); width > 0 {
			return width, ok
		}
	}
	want, width := unescape(pattern)
	return width, want == c
}

func unescape(pattern string) (c byte, width int) {
	if pattern[0] == '\\' && len(pattern) > 1 {
		return pattern[1], 2
	}
	return pattern[0], 1
}

// classes are the named sets of POSIX, as pairs of a first and a last character.
var classes = map[string]string{
	"alnum": "09AZaz", "alpha": "AZaz", "blank": "  \t\t", "cntrl": "\x00\x1f\x7f\x7f", "digit": "09", "graph": "!~",
	"lower": "az", "print": " ~", "punct": "!/:@[`{~", "space": "  \t\r", "upper": "AZ", "xdigit": "09AFaf",
}

// matchSet compares a byte with [...]. The width is 0 if the bracket is not closed: it is then a plain character.
func matchSet(pattern string, c byte) (width int, ok bool) {
	i := 1
	negated := strings.HasPrefix(pattern, "[!") || strings.HasPrefix(pattern, "[^")
	if negated {
		i++
	}
	for first := i; i < len(pattern); {
		if pattern[i] == ']' && i > first {
			return i + 1, ok != negated
		}
		if rest, is := strings.CutPrefix(pattern[i:], "[:"); is {
			if class, _, closed := strings.Cut(rest, ":]"); closed && classes[class] != "" {
				for r := classes[class]; r != ""; r = r[2:] {
					ok = ok || r[0] <= c && c <= r[1]
				}
				i += len(class) + len("[::]")
				continue
			}
		}
		low, w := unescape(pattern[i:])
		high := low
		if i += w; i+1 < len(pattern) && pattern[i] == '-' && pattern[i+1] != ']' {
			high, w = unescape(pattern[i+1:])
			i += 1 + w
		}
		ok = ok || low <= c && c <= high
	}
	return 0, false
}
