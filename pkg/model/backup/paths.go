package backup

import (
	"fmt"
	"slices"
	"strings"
)

// SplitPaths parses a list of paths and patterns as users type it. Commas separate the entries. A space separates them
// only before the clear start of another entry (a slash, a star or a quote), and after a name in a list without commas:
// "/a /b" and "cache tmp" are two entries, and "/data/My Music" is one. A quoted entry is literal, as is a space or
// comma after a backslash.
func SplitPaths(text string) ([]string, error) {
	const blanks = " \t"
	var out []string
	for rest := text; ; {
		if rest = strings.TrimLeft(rest, blanks+",\r\n"); rest == "" {
			return out, nil
		}
		if quote := rest[:1]; quote == `"` || quote == "'" {
			entry, after, closed := cutQuoted(rest[1:], quote)
			if !closed || entry == "" || after != "" && !strings.Contains(blanks+",\r\n", after[:1]) {
				return nil, fmt.Errorf("%q: put the quotes around a whole path, as in \"/data/a,b\"", rest)
			}
			out, rest = append(out, entry), after
			continue
		}
		var entry []byte
		for ; rest != "" && !strings.Contains(",\r\n", rest[:1]); rest = rest[1:] {
			if rest[0] == '\\' && len(rest) > 1 && strings.Contains(blanks+",", rest[1:2]) {
				rest = rest[1:]
			} else if strings.Contains(blanks, rest[:1]) {
				next, isName := strings.TrimLeft(rest, blanks), !slices.Contains(entry, '/')
				if next == "" || strings.Contains(",\r\n/*\"'", next[:1]) || isName && (slices.Contains(entry, '*') || !strings.Contains(text, ",")) {
					break
				}
			}
			entry = append(entry, rest[0])
		}
		out = append(out, string(entry))
	}
}

// SplitName reports whether SplitPaths splits a plain name at a space. Scripts rely on that, but a user may have meant
// one name and should be warned.
func SplitName(text string) bool {
	list, _ := SplitPaths(text) // an invalid list has no names
	for i := 1; i < len(list); i++ {
		if !strings.ContainsAny(list[i-1], "/*") && !strings.HasPrefix(list[i], "/") && !strings.HasPrefix(list[i], "*") &&
			strings.Contains(text, list[i-1]+" "+list[i]) {
			return true
		}
	}
	return false
}

// cutQuoted cuts the text at the closing quote. Two quotes stand for one.
func cutQuoted(text, quote string) (entry, after string, closed bool) {
	for {
		part, rest, found := strings.Cut(text, quote)
		if entry += part; !found || !strings.HasPrefix(rest, quote) {
			return entry, rest, found
		}
		entry, text = entry+quote, rest[1:]
	}
}

// JoinPaths is the inverse of SplitPaths. It quotes entries only where necessary.
func JoinPaths(paths []string) string {
	out := make([]string, len(paths))
	for i, p := range paths {
		out[i] = p
		if back, _ := SplitPaths(p); len(back) != 1 || back[0] != p || strings.HasSuffix(p, `\`) {
			out[i] = `"` + strings.ReplaceAll(p, `"`, `""`) + `"`
		}
	}
	return strings.Join(out, ",")
}

// CheckExclude refuses a pattern that would not do what it seems to. Stored definitions may still have such patterns.
func CheckExclude(pattern string) error {
	name := strings.Trim(strings.TrimPrefix(pattern, "./"), "/")
	switch {
	case !strings.Contains(pattern, "/") || strings.HasPrefix(pattern, "/"):
		return nil
	case strings.Contains(name, "/"):
		return fmt.Errorf("%q has a slash, so it counts from the root: write the whole path, beginning with /", pattern)
	}
	return fmt.Errorf("%q has a slash, so it means /%s: write that, or %s for this name in any directory", pattern, name, name)
}
