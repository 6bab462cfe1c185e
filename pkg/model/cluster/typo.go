package cluster

import (
	"fmt"
	"sort"
	"strings"
)

// This file finds the word that somebody probably meant, among those that would have been right.

// Nearest returns the candidate with the smallest edit distance to word, ignoring case, if at most a third of it
// differs. Otherwise it returns "".
func Nearest(word string, candidates []string) string {
	if len(word) > 128 {
		return ""
	}
	best, bestAt := "", 1+(len(word)+1)/3
	sorted := append([]string(nil), candidates...)
	sort.Strings(sorted)
	for _, c := range sorted {
		if len(c) > 128 || c == "" {
			continue
		}
		if n := distance(strings.ToLower(word), strings.ToLower(c)); n < bestAt {
			best, bestAt = c, n
		}
	}
	return best
}

// distance counts the insertions, deletions, substitutions and transpositions of neighbours that turn a into b.
func distance(a, b string) int {
	var before []int
	last := make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row := make([]int, len(b)+1)
		row[0] = i
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			row[j] = min(last[j]+1, row[j-1]+1, last[j-1]+cost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		before, last = last, row
	}
	return last[len(b)]
}

// DidYouMean returns ` (did you mean "x"?)` for the nearest candidate if the word could be a typo for it, and ""
// otherwise.
func DidYouMean(word string, candidates []string) string {
	if n := Nearest(word, candidates); n != "" {
		return fmt.Sprintf(" (did you mean %q?)", n)
	}
	return ""
}
