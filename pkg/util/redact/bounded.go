package redact

import (
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// Bounded fits s into n bytes. It leaves out the middle, because the end has the cause. It masks secrets first, because
// the cut could separate a secret from the word that marks it.
func Bounded(s string, n int) string { return phrase.ShortenMiddle(Sentence(s), n) }

// ForLog shortens a sentence so that the replicated log stores it unchanged. The shortened text may look like a secret,
// so it is masked again, as the leader will do.
func ForLog(s string) string { return Sentence(Bounded(s, 400)) }
