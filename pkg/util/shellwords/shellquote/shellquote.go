// Package shellquote writes text so that a POSIX shell reads it as one word and expands nothing in it.
package shellquote

import "strings"

// Always puts the word into single quotes.
func Always(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }

// IfNeeded leaves a word without special characters as it is, for commands that people read.
func IfNeeded(word string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_@%+=:,./-"
	if word != "" && strings.Trim(word, plain) == "" {
		return word
	}
	return Always(word)
}
