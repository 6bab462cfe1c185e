// Package scrub removes secrets from text that others will read: collected logs (Clean), program output (Line), and the
// sentences in events, concerns, the status and answers (Sentence, JSON).
package scrub

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/secret"
)

// Masked stands in the place of a secret.
const Masked = "***"

// A Scrubber removes secrets from text that leaves the node: the secrets that this node knows, wherever they appear,
// and anything that looks like a private key, a join token or a password assignment. It errs towards removing too much.
// It cannot recognise a program's own secrets in the program's own wording.
type Scrubber struct {
	known *strings.Replacer // nil if there are none
	prose bool              // the text is one of our own messages, in which a colon usually introduces a cause
	Hits  int               // how many secrets were taken out
}

// leastSecret is the minimum length of a value to search for. Shorter values would mask words in every line.
const leastSecret = 5

// New creates a Scrubber that looks for these secrets, too.
func New(secrets []string) *Scrubber {
	secrets = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(secrets))), func(s string) bool { return len(s) < leastSecret })
	if len(secrets) == 0 {
		return &Scrubber{}
	}
	// Longest first, so that a secret is not cut short by one that is its prefix.
	slices.SortStableFunc(secrets, func(a, b string) int { return len(b) - len(a) })
	var pairs []string
	for _, s := range secrets {
		pairs = append(pairs, s, Masked)
	}
	return &Scrubber{known: strings.NewReplacer(pairs...)}
}

var (
	// In a log, a key's line breaks may be written as \n, and its end may be cut off.
	privateKey = regexp.MustCompile(`-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----[^-]*(?:-----END [A-Z0-9 ]*PRIVATE KEY-----)?`)
	// The tail of a file may start in the middle of a key.
	keysEnd       = regexp.MustCompile(`\A[A-Za-z0-9+/=\s\\]*-----END [A-Z0-9 ]*PRIVATE KEY-----`)
	ageKey        = regexp.MustCompile(`(?i)AGE-SECRET-KEY-[A-Z0-9-]+`)
	joinToken     = regexp.MustCompile(`holdfast-join-[0-9]+\.[A-Za-z0-9_-]+`)
	authorization = regexp.MustCompile(`(?i)(authorization:\s*(?:basic|bearer)\s+)\S+`)
	inURL         = regexp.MustCompile(`([a-z][a-z0-9+.-]*://[^/\s:@]+:)[^/\s@]+@`)
	userOption    = regexp.MustCompile(`((?:^|\s)(?:-u|--user)[ =]?["']?[\w.@-]+:)[^\s"']+`) // curl's option
	// userOf matches a database name as some clients print it: user/password@database.
	userOf = regexp.MustCompile(`(^|[\s"'=(])([A-Za-z][\w.$-]*/)[^\s/@"']+@([A-Za-z0-9])`)
	word   = regexp.MustCompile(`[\w.-]+`)
	// assigned matches the text after the name in passwd=x, "password": "x", --api-key x and SECRET: x.
	assigned = regexp.MustCompile(`^(?:\\?["'])?([ \t]*[:=][ \t]*|[ \t]+)((?:\\?["'])[^"'\\\n]+|[^\s"',;&}\])]+)`)
)

// Clean returns the text without secrets. It is cheap on text that has none, because the daemon shares its machine with
// applications.
func (s *Scrubber) Clean(b []byte) []byte {
	if s.known != nil {
		if t := s.known.Replace(string(b)); t != string(b) {
			s.Hits += strings.Count(t, Masked)
			b = []byte(t)
		}
	}
	if bytes.Contains(b, []byte("PRIVATE KEY-----")) {
		b = s.replace(s.replace(b, privateKey, Masked), keysEnd, Masked)
	}
	if bytes.Contains(b, []byte("holdfast-join-")) {
		b = s.replace(b, joinToken, Masked)
	}
	out := make([]byte, 0, len(b))
	for line := range bytes.Lines(b) {
		if bytes.IndexByte(line, '@') >= 0 {
			line = s.replace(line, inURL, "${1}"+Masked+"@")
			line = s.replace(line, userOf, "${1}${2}"+Masked+"@${3}")
		}
		if bytes.Contains(line, []byte("curl ")) {
			line = s.replace(line, userOption, "${1}"+Masked)
		}
		if bytes.Contains(line, []byte("uthorization:")) || bytes.Contains(line, []byte("UTHORIZATION:")) {
			line = s.replace(line, authorization, "${1}"+Masked)
		}
		if secret.Mentioned(string(line)) {
			line = s.cleanNamed(s.replace(line, ageKey, Masked))
		}
		out = append(out, line...)
	}
	return out
}

// Line masks anything that looks like a secret in one line of a program's output, because the line becomes part of a
// message that anyone can read.
func Line(text string) string { return string(New(nil).Clean([]byte(text))) }

// Sentence masks anything that looks like a secret in a Holdfast message, which may quote programs. Mask a text before
// shortening it, because truncation could separate a secret from the word that marks it.
func Sentence(text string) string { return string((&Scrubber{prose: true}).Clean([]byte(text))) }

func (s *Scrubber) replace(b []byte, what *regexp.Regexp, with string) []byte {
	return what.ReplaceAllFunc(b, func(m []byte) []byte {
		s.Hits++
		return what.ReplaceAll(m, []byte(with))
	})
}

// cleanNamed masks each value that is assigned to the name of a secret.
func (s *Scrubber) cleanNamed(line []byte) []byte {
	var out []byte
	done := 0
	for _, at := range word.FindAllIndex(line, -1) {
		name, rest := string(line[at[0]:at[1]]), line[at[1]:]
		if at[0] < done || !secret.Name(name) {
			continue
		}
		m := assigned.FindSubmatchIndex(rest)
		if m == nil {
			continue
		}
		inPath := at[0] > 0 && line[at[0]-1] == '/'
		if !s.assigns(name, inPath, string(rest[m[2]:m[3]]), string(rest[m[4]:m[5]])) {
			continue
		}
		s.Hits++
		out = append(append(out, line[done:at[1]+m[4]]...), Masked...)
		done = at[1] + m[5]
	}
	return append(out, line[done:]...)
}

// assigns reports whether the text after the name of a secret is its value.
func (s *Scrubber) assigns(name string, inPath bool, between, value string) bool {
	switch {
	case harmless(value) || between == "= ": // TOKEN= is missing
		return false
	case strings.Contains(between, "="):
		return true
	case !strings.Contains(between, ":"): // the password is asked for
		return strings.HasPrefix(name, "-")
	case inPath: // /etc/passwd: no such file
		return false
	case !s.prose:
		return true
	case strings.HasSuffix(between, ":") || strings.ContainsAny(value[:1], `"'\`):
		return secret.Ends(name)
	case strings.EqualFold(name, "password") || strings.EqualFold(name, "passphrase"):
		return true
	}
	// In "read the token: permission denied", a plain word or a path starts the cause and is not a secret.
	return secret.Ends(name) && value[0] != '/' && strings.Trim(value, "abcdefghijklmnopqrstuvwxyz:.") != ""
}

// harmless reports whether a value is clearly not a secret.
func harmless(value string) bool {
	switch strings.ToLower(strings.Trim(value, `\"'`)) {
	case "", Masked, "...", "null", "true", "false", "none", "yes", "no":
		return true
	}
	return false
}
