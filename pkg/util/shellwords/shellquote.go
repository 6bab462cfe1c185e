package shellwords

import "strings"

// This file writes text so that a POSIX shell reads it as one word and expands nothing in it.

// Quote puts the word into single quotes.
func Quote(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }

// QuoteIfNeeded leaves a word without special characters as it is, for commands that people read.
func QuoteIfNeeded(word string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_@%+=:,./-"
	if word != "" && strings.Trim(word, plain) == "" {
		return word
	}
	return Quote(word)
}
