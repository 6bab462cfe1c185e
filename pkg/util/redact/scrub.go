package redact

import (
	"slices"
	"strings"
)

// The code in scrub*.go removes secrets from text that others will read. A Screen hides all arguments, parameters and output
// from those who are not administrators. The rest masks only what looks like a secret, in text that administrators pass
// on: collected logs (Clean), and the output (Line) and sentences (Sentence, JSON) from which notifications are made.

// Masked stands in the place of a secret.
const Masked = Hidden

// A Scrubber removes secrets from text that leaves the node: the secrets that this node knows, wherever they appear,
// and anything that package redact recognises. It errs towards removing too much.
// It cannot recognise a program's own secrets in the program's own wording.
type Scrubber struct {
	known *strings.Replacer // nil if there are none
	Hits  int               // how many secrets were taken out
}

// leastSecret is the minimum length of a value to search for. Shorter values would mask words in every line.
const leastSecret = 5

// NewScrubber creates a Scrubber that looks for these secrets, too.
func NewScrubber(secrets []string) *Scrubber {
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

// Clean returns the text without secrets. It is cheap on text that has none, because the daemon shares its machine with
// applications.
func (s *Scrubber) Clean(b []byte) []byte {
	text, hits := Mask(s.Known(string(b)), Output)
	s.Hits += hits
	return []byte(text)
}

// Known removes only the secrets that the Scrubber was given.
func (s *Scrubber) Known(text string) string {
	if s.known == nil {
		return text
	}
	clean := s.known.Replace(text)
	if clean != text {
		s.Hits += strings.Count(clean, Masked)
	}
	return clean
}

// Line masks anything that looks like a secret in one line of a program's output, because the line becomes part of a
// message that notifications send out.
func Line(text string) string {
	text, _ = Mask(text, Output)
	return text
}

// Sentence masks anything that looks like a secret in a Holdfast message, which may quote programs. Mask a text before
// shortening it, because truncation could separate a secret from the word that marks it.
func Sentence(text string) string {
	text, _ = Mask(text, Prose)
	return text
}
