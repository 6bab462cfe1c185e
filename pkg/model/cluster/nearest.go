package cluster

import (
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster/typo"
)

// DidYouMean returns ` (did you mean "x"?)` for the nearest candidate if the word could be a typo for it, and ""
// otherwise.
func DidYouMean(word string, candidates []string) string {
	if n := Nearest(word, candidates); n != "" {
		return fmt.Sprintf(" (did you mean %q?)", n)
	}
	return ""
}

// Nearest returns the candidate for which the word could be a typo, or "".
func Nearest(word string, candidates []string) string { return typo.Nearest(word, candidates) }
