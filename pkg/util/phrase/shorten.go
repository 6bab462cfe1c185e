package phrase

import (
	"strings"
	"unicode/utf8"
)

// This file fits a message into a limit. A message grows by prefixes on its way up ("group: resource: command:
// cause"), so its beginning says what failed and its end says why. Only the middle can be spared.

// Gap stands where text was left out.
const Gap = " ... "

// ShortenMiddle returns s if it has at most limit bytes. Otherwise it returns the beginning and a three times longer end of s,
// in at most limit bytes together. It never cuts within a character.
func ShortenMiddle(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	mark := Gap
	if limit <= len(Gap) {
		mark = ""
	}
	head, tail := cut(s, max(limit-len(mark), 0))
	return s[:head] + mark + s[tail:]
}

// cut returns where the beginning ends and the end begins, if they have so much room together.
func cut(s string, room int) (head, tail int) {
	head = room / 4
	tail = len(s) - (room - head)
	for head > 0 && !utf8.RuneStart(s[head]) {
		head--
	}
	for tail < len(s) && !utf8.RuneStart(s[tail]) {
		tail++
	}
	return head, tail
}

// ShortenAtWord is like Middle, and also leaves out the rest of a short word that was cut. What the replicated state shortens
// must be the same in every release, so Middle cannot do that.
func ShortenAtWord(s string, limit int) string {
	const longestWord = 20
	if len(s) <= limit || limit <= len(Gap) {
		return ShortenMiddle(s, limit)
	}
	head, tail := cut(s, limit-len(Gap))
	if at := strings.LastIndexByte(s[:head+1], ' '); at > 0 && head-at <= longestWord {
		head = at
	}
	if at := strings.IndexByte(s[tail-1:], ' '); at >= 0 && at <= longestWord {
		tail += at
	}
	return s[:head] + Gap + s[tail:]
}

// ShortenToHead returns s if it has at most limit bytes, and otherwise that many followed by "...". It never cuts within a
// character.
func ShortenToHead(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	return strings.ToValidUTF8(s[:limit], "") + "..."
}
