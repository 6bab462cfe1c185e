package redact

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

func TestText(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{phrase.OneLine("a\nb\tc\x7f"), "a b c "},
		{Bounded("short", 5), "short"},
		{Bounded("start: db: mount: data: disk is full", 21), "star ... disk is full"},
		{phrase.Colon(""), ""},
		{phrase.Colon("why"), ": why"},
		{phrase.ListOr(nil, "none"), "none"},
		{phrase.ListOr([]string{"a", "b"}, "none"), "a, b"},
	} {
		if c.got != c.want {
			t.Errorf("%q, want %q", c.got, c.want)
		}
	}
}
