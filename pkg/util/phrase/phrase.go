// Package phrase has the small pieces from which messages are made: lists, counts and single lines.
package phrase

import (
	"strconv"
	"strings"
)

// And lists items as in a sentence: "a, b and c".
func And(items []string) string {
	if n := len(items); n > 1 {
		return strings.Join(items[:n-1], ", ") + " and " + items[n-1]
	}
	return strings.Join(items, "")
}

// ListOr lists items with commas, or returns none if there are no items.
func ListOr(items []string, none string) string {
	if len(items) == 0 {
		return none
	}
	return strings.Join(items, ", ")
}

// SplitList returns the items between commas, without blanks around them and without empty ones.
func SplitList(list string) (items []string) {
	for item := range strings.SplitSeq(list, ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// Plural chooses the form that goes with the number.
func Plural(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

// Count formats a number with a regular noun: "1 node", "2 nodes".
func Count(n int, noun string) string { return strconv.Itoa(n) + " " + Plural(n, noun, noun+"s") }

// If returns the text if the condition holds, and otherwise "".
func If(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}

// YesNo returns "yes" or "no".
func YesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// OneLine replaces each control character of ASCII with a space.
func OneLine(text string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, text)
}

// Colon puts ": " before s, unless s is empty.
func Colon(s string) string {
	if s == "" {
		return ""
	}
	return ": " + s
}

// Then returns s as a further sentence, or "" if s is empty.
func Then(s string) string {
	if s == "" {
		return ""
	}
	return ". " + strings.ToUpper(s[:1]) + s[1:]
}
