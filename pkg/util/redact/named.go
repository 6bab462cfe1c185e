package redact

import (
	"regexp"
	"strings"
)

var (
	word = regexp.MustCompile(`[\w.-]+`)
	// assigned matches the text after the name in passwd=x, "password": "x", --api-key x and SECRET: x.
	assigned = regexp.MustCompile(`^(?:\\?["'])?([ \t]*[:=][ \t]*|[ \t]+)((?:\\?["'])[^"'\\\n]+|[^\s"',;&}\])]+)`)
	// assignedInSetting lets a value begin with any sign.
	assignedInSetting = regexp.MustCompile(`^(?:\\?["'])?([ \t]*[:=][ \t]*|[ \t]+)(\S{1,200})`)
	// nextPair and nextPairOrBlank end a value without quotes in a setting.
	nextPair        = regexp.MustCompile(`[\s,;&]+[\w.-]+=|\n`)
	nextPairOrBlank = regexp.MustCompile(`[,;&]+[\w.-]+=|\s`)
)

// named finds the values that a line assigns to the names of secrets.
func named(line string, style Style) (found []span) {
	if style != setting && !Mentioned(line) {
		return nil
	}
	pattern, done := assigned, 0
	if style == setting {
		pattern = assignedInSetting
	}
	for _, at := range word.FindAllStringIndex(line, -1) {
		name, rest := line[at[0]:at[1]], line[at[1]:]
		if at[0] < done || !Name(name) && (style != setting || !strings.HasPrefix(rest, "=")) {
			continue
		}
		m := pattern.FindStringSubmatchIndex(rest)
		if m == nil {
			continue
		}
		between, value := rest[m[2]:m[3]], rest[m[4]:m[5]]
		s := span{at[1] + m[4], at[1] + m[5], name}
		if style == setting {
			s.from, s.to = wholeValue(line, s.from, at[0] == 0)
			if value = line[s.from:s.to]; !likely(strings.TrimLeft(name, "-"), value) {
				continue
			}
		}
		if assigns(name, at[0] > 0 && line[at[0]-1] == '/', between, value, style) {
			found, done = append(found, s), s.to
		}
	}
	return found
}

// wholeValue returns the bounds of the value that starts at from. A password may contain any sign, so the value ends
// only at its closing quote, the next pair or a blank. If its name opens the text, as in one argument of a command, it
// may contain blanks too.
func wholeValue(line string, from int, opens bool) (int, int) {
	if end := closingQuote(line, from); end > 0 {
		return from + 1, end
	}
	end := nextPairOrBlank
	switch {
	case opens && line[0] == '-':
		return from, max(from, len(strings.TrimRight(line, "\n")))
	case opens:
		end = nextPair
	}
	if at := end.FindStringIndex(line[from+1:]); at != nil {
		return from, from + 1 + at[0]
	}
	return from, len(line)
}

// closingQuote returns the index of the quote that closes the one at from, or 0 if there is no such pair.
func closingQuote(text string, from int) int {
	quote := text[from]
	if quote != '"' && quote != '\'' {
		return 0
	}
	for i := from + 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case quote:
			return i
		}
	}
	return 0
}

// assigns reports whether the text after the name of a secret is its value.
func assigns(name string, inPath bool, between, value string, style Style) bool {
	switch {
	case noSecret(value) || between == "= ": // TOKEN= is missing
		return false
	case strings.Contains(between, "="):
		return true
	case !strings.Contains(between, ":"): // the password is asked for
		return takesSecret(name, value)
	case inPath: // /etc/passwd: no such file
		return false
	case style == setting: // secretdb:5432 is a host
		return Ends(name)
	case style == Output:
		return true
	case strings.HasSuffix(between, ":") || strings.ContainsAny(value[:1], `"'\`):
		return Ends(name)
	case strings.EqualFold(name, "password") || strings.EqualFold(name, "passphrase"):
		return true
	}
	// In "read the token: permission denied", a plain word or a path starts the cause and is not a secret.
	return Ends(name) && value[0] != '/' && strings.Trim(value, "abcdefghijklmnopqrstuvwxyz:.") != ""
}

// noSecret reports whether a value is clearly not a secret.
func noSecret(value string) bool {
	switch strings.ToLower(strings.Trim(value, `\"'`)) {
	case "", "...", "null", "true", "false", "none", "yes", "no":
		return true
	}
	return false
}
