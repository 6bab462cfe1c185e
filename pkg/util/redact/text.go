package redact

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// Hidden stands in the place of a secret.
const Hidden = "***"

// A Style says what kind of text is searched. The same signs mean different things in each.
type Style int

// The styles, from the most cautious search to the widest.
const (
	Prose   Style = iota // one of our own messages, in which a colon usually introduces a cause
	Output               // a log, or the output of a program
	setting              // a value in the definition, where a needless mask costs little
)

// A span is the place of a secret in a text. The label is the name, option or shape that gave it away.
type span struct {
	from, to int
	label    string
}

// Mask returns the text with Hidden for each secret, and the number of secrets that it has replaced.
func Mask(text string, style Style) (string, int) {
	found := slices.DeleteFunc(find(text, style), func(s span) bool { return strings.Trim(text[s.from:s.to], `\"'`) == Hidden })
	return replace(text, found, func(span) string { return Hidden }), len(found)
}

func replace(text string, spans []span, with func(span) string) string {
	if len(spans) == 0 {
		return text
	}
	var out strings.Builder
	done := 0
	for _, s := range spans {
		out.WriteString(text[done:s.from])
		out.WriteString(with(s))
		done = s.to
	}
	return out.String() + text[done:]
}

// find returns the secrets of a text in their order. It is cheap on text that has none.
func find(text string, style Style) []span {
	found, start := matchShapes(keyShapes, text, style), 0
	for line := range strings.Lines(text) {
		for _, s := range slices.Concat(named(line, style), matchShapes(lineShapes, line, style), inCommandLine(line, style)) {
			found = append(found, span{start + s.from, start + s.to, s.label})
		}
		start += len(line)
	}
	return merged(found)
}

// merged sorts the spans, and joins those that overlap.
func merged(spans []span) (out []span) {
	slices.SortStableFunc(spans, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	for _, s := range spans {
		if last := len(out) - 1; last >= 0 && s.from < out[last].to {
			out[last].to = max(out[last].to, s.to)
		} else if s.from < s.to {
			out = append(out, s)
		}
	}
	return out
}

// A shape is a secret that only its form or its position gives away.
type shape struct {
	hint    string         // is in every text that matches; it spares most texts the pattern
	pattern *regexp.Regexp // its first group is the secret
	least   Style
}

var (
	keyShapes = []shape{
		// In a log, a key's line breaks may be written as \n, and its end may be cut off.
		{"PRIVATE KEY-----", regexp.MustCompile(`(-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----[^-]*(?:-----END [A-Z0-9 ]*PRIVATE KEY-----)?)`), Prose},
		// The tail of a file may start in the middle of a key.
		{"PRIVATE KEY-----", regexp.MustCompile(`\A([A-Za-z0-9+/=\s\\]*-----END [A-Z0-9 ]*PRIVATE KEY-----)`), Prose},
	}
	ageKey        = regexp.MustCompile(`(?i)(AGE-SECRET-KEY-[A-Z0-9-]+)`)
	authorization = regexp.MustCompile(`(?i)authorization:\s*(?:basic|bearer)\s+([^\s"']+)`)
	lineShapes    = []shape{
		{"holdfast-join-", regexp.MustCompile(`(holdfast-join-[0-9]+\.[A-Za-z0-9_-]+)`), Prose},
		{"-KEY-", ageKey, Prose}, {"-key-", ageKey, Prose},
		{"uthorization:", authorization, Prose}, {"UTHORIZATION:", authorization, Prose},
		{"@", regexp.MustCompile(`://[^/\s:@]*:([^/\s]+)@`), Prose},
		{"@", regexp.MustCompile(`://[^/\s:@\[]*:(\d*[^\d/\s]\S*)@`), setting}, // a password with a slash; a port has only digits
		{"@", regexp.MustCompile(`https?://([^/\s:@]+)@`), setting},            // a token in the place of the user
		// Some clients take a database as user/password@database.
		{"@", regexp.MustCompile(`(?:^|[\s"'=(])[A-Za-z][\w.$-]*/([^\s/@"']+)@[A-Za-z0-9]`), Prose},
		{"jdbc:oracle:", regexp.MustCompile(`jdbc:oracle:\w+:[^/\s@]+/(\S+)@`), Prose},
		{"@", regexp.MustCompile(`\w:(\S+)@(?:tcp|unix)\(`), Prose},                  // the data source of a MySQL client
		{"hmac", regexp.MustCompile(`(?:^|\s)-y\s*hmac[\w-]*:[^\s:]+:(\S+)`), Prose}, // a TSIG key
		{"://hooks.slack.com/", regexp.MustCompile(`://hooks\.slack\.com/([^\s"']+)`), Prose},
		{"hook", regexp.MustCompile(`://\S+?/(?:webhooks?|webhookb2|hooks?)/([^\s"']{16,}|\*\*\*)`), Prose},
		{"/bot", regexp.MustCompile(`/bot\d+:([^\s/"']+)`), Prose},
		{"?", regexp.MustCompile(`://\S+?[?&](?:key|sig)=([^\s&"']+)`), Prose},
	}
)

func matchShapes(shapes []shape, text string, style Style) (found []span) {
	for _, s := range shapes {
		if style < s.least || !strings.Contains(text, s.hint) {
			continue
		}
		for _, m := range s.pattern.FindAllStringSubmatchIndex(text, -1) {
			found = append(found, span{m[2], m[3], s.hint})
		}
	}
	return found
}
