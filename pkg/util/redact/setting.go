package redact

import (
	"slices"
	"strings"
)

// A Setting is a value of the definition that may hold secrets: a parameter, a command or another text.
type Setting struct {
	name    string   // of a parameter
	words   []string // a command's first word is its program
	command bool
}

// Parameter is a parameter of an agent. Its name may make all of its value a secret.
func Parameter(name, value string) Setting { return Setting{name: name, words: []string{value}} }

// Text is a value such as a list of options, a URL or a command line.
func Text(value string) Setting { return Setting{words: []string{value}} }

// Command is a program with its arguments. The program is word 0, and is never a secret.
func Command(program string, args []string) Setting {
	return Setting{words: slices.Concat([]string{program}, args), command: true}
}

// spans returns the secrets in each word.
func (s Setting) spans() [][]span {
	out := make([][]span, len(s.words))
	r := commandReader{style: setting}
	for i, word := range s.words {
		switch whole, ok := r.read(word); {
		case s.command && i == 0:
		case s.name != "" && likely(s.name, word):
			out[i] = merged([]span{{0, len(word), s.name}})
		case s.command && ok:
			out[i] = merged(append([]span{whole}, find(word, setting)...))
		default:
			out[i] = find(word, setting)
		}
	}
	return out
}

// SecretWords returns the indexes of the words that hold a secret.
func (s Setting) SecretWords() (indexes []int) {
	for i, spans := range s.spans() {
		if len(spans) > 0 {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// Holds reports whether the setting holds a secret.
func (s Setting) Holds() bool { return len(s.SecretWords()) > 0 }

// Secrets returns the secrets themselves, so that they can be searched for in other texts. Where a secret may end at
// its first blank, it returns both readings.
func (s Setting) Secrets() (out []string) {
	for i, spans := range s.spans() {
		for _, at := range spans {
			value := s.words[i][at.from:at.to]
			out = append(out, value)
			if first, _, more := strings.Cut(value, " "); more && value != s.words[i] {
				out = append(out, first)
			}
		}
	}
	return out
}

// Masked returns the words with Hidden for each secret.
func (s Setting) Masked() []string {
	out := make([]string, len(s.words))
	for i, spans := range s.spans() {
		out[i] = replace(s.words[i], spans, func(span) string { return Hidden })
	}
	return out
}

// Unmasked returns the words with the stored setting's secret for each Hidden, so that masked output can be edited and
// used as input. It returns false if it cannot tell which secret one of them stands for.
func (s Setting) Unmasked(stored Setting) (words []string, complete bool) {
	shown := stored.Masked()
	if slices.Equal(s.words, stored.words) || slices.Equal(s.words, shown) {
		return slices.Clone(stored.words), true
	}
	known, places := map[string][]string{}, map[string]int{}
	for i, spans := range stored.spans() {
		for _, at := range spans {
			known[at.label] = append(known[at.label], stored.words[i][at.from:at.to])
		}
	}
	found := s.spans()
	for _, at := range slices.Concat(found...) {
		places[at.label]++
	}
	complete, seen := true, map[string]int{}
	for i, word := range s.words {
		restored := replace(word, found[i], func(at span) string {
			value := word[at.from:at.to]
			seen[at.label]++
			rest, hidden := strings.CutPrefix(value, Hidden)
			switch {
			case !hidden || rest != "" && !strings.ContainsAny(rest[:1], ` ,;&"'`):
				return value
			case len(known[at.label]) != places[at.label]:
				complete = false
				return value
			}
			return known[at.label][seen[at.label]-1] + rest
		})
		// After an edit of the program or the option, a mask may stand where no secret is expected.
		stray := len(found[i]) == 0 && strings.Contains(word, Hidden) && len(known) > 0 && !slices.Contains(stored.words, word)
		words, complete = append(words, restored), complete && !stray
	}
	return words, complete
}
