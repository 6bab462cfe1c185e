// Package text has helpers with which the daemon's parts format text for people: lists, length limits and single lines.
package text

import (
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase/shorten"
	"github.com/holdfast-ha/holdfast/pkg/util/redact/scrub"
)

// OneLine replaces line breaks and other control characters with spaces.
func OneLine(s string) string { return phrase.OneLine(s) }

// Bounded fits s into n bytes. It leaves out the middle, because the end has the cause. It masks secrets first, because
// the cut could separate a secret from the word that marks it.
func Bounded(s string, n int) string { return shorten.Middle(scrub.Sentence(s), n) }

// ForLog shortens a sentence so that the replicated log stores it unchanged. The shortened text may look like a secret,
// so it is masked again, as the leader will do.
func ForLog(s string) string { return scrub.Sentence(Bounded(s, 400)) }

// Colon puts ": " before s, unless s is empty.
func Colon(s string) string {
	if s == "" {
		return ""
	}
	return ": " + s
}

// ListOr joins a list with commas, or returns none if it is empty.
func ListOr(list []string, none string) string { return phrase.ListOr(list, none) }
