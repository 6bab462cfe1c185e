// Package shorten fits a message into a limit. A message grows by prefixes on its way up ("group: resource: command:
// cause"), so its beginning says what failed and its end says why. Only the middle can be spared.
package shorten

import (
	"strings"
	"unicode/utf8"
)

// gap stands where text was left out.
const gap = " ... "

// Middle returns s if it has at most limit bytes. Otherwise it returns the beginning and a three times longer end of s,
// in at most limit bytes together. It never cuts within a character.
func Middle(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	mark := gap
	if limit <= len(gap) {
		mark = ""
	}
	room := max(limit-len(mark), 0)
	head := room / 4
	tail := len(s) - (room - head)
	for head > 0 && !utf8.RuneStart(s[head]) {
		head--
	}
	for tail < len(s) && !utf8.RuneStart(s[tail]) {
		tail++
	}
	return s[:head] + mark + s[tail:]
}

// Head returns s if it has at most limit bytes, and otherwise that many followed by "...". It never cuts within a
// character.
func Head(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	return strings.ToValidUTF8(s[:limit], "") + "..."
}
