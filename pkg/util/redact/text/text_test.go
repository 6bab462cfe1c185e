package text

import (
	"testing"
)

func TestText(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{OneLine("a\nb\tc\x7f"), "a b c "},
		{Bounded("short", 5), "short"},
		{Bounded("start: db: mount: data: disk is full", 21), "star ... disk is full"},
		{Colon(""), ""},
		{Colon("why"), ": why"},
		{ListOr(nil, "none"), "none"},
		{ListOr([]string{"a", "b"}, "none"), "a, b"},
	} {
		if c.got != c.want {
			t.Errorf("%q, want %q", c.got, c.want)
		}
	}
}
