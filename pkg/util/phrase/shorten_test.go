package phrase

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestTheCauseSurvivesRepeatedShortening(t *testing.T) {
	const cause = "No space left on device"
	s := "start db: " + strings.Repeat("prefix: ", 100) + cause
	for _, limit := range []int{400, 160, 60} {
		if s = ShortenMiddle(s, limit); !strings.HasPrefix(s, "start db: ") || !strings.HasSuffix(s, cause) || !strings.Contains(s, Gap) {
			t.Errorf("limit %d: %q", limit, s)
		}
	}
}

func TestEveryLimitIsKept(t *testing.T) {
	s := strings.Repeat("größer €", 8)
	for limit := range len(s) + 2 {
		got := ShortenMiddle(s, limit)
		if len(got) > limit || !utf8.ValidString(got) || (got == s) != (limit >= len(s)) {
			t.Errorf("limit %d: %q", limit, got)
		}
	}
}

func TestHeadKeepsWholeCharacters(t *testing.T) {
	for in, want := range map[string]string{"abc": "abc", "abcd": "abc...", "ab\u00e9": "ab..."} {
		if got := ShortenToHead(in, 3); got != want {
			t.Errorf("Head(%q, 3) = %q, want %q", in, got, want)
		}
	}
}

func TestWordsCutsNoShortWord(t *testing.T) {
	const text = "application web failed, and its 3 restarts did not help: unknown directive in extra.conf"
	for limit := range len(text) + 2 {
		got := ShortenAtWord(text, limit)
		head, tail, wasCut := strings.Cut(got, Gap)
		if len(got) > limit || limit >= 50 && wasCut && (!strings.HasPrefix(text, head+" ") || !strings.HasSuffix(text, " "+tail)) {
			t.Errorf("in %d bytes: %q", limit, got)
		}
	}
}
