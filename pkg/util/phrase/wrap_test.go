package phrase

import (
	"strings"
	"testing"
)

func TestLinesBreakBetweenWords(t *testing.T) {
	for want, got := range map[string][]string{
		"> für ein| /a/long/path| x": Wrap("für  ein /a/long/path x", "> ", " ", 9),
		"a b":                        Wrap("a\nb", "", "", 0),
		"a   b| /a/lo| ng":           Fit("a   b /a/long", 1, 6),
	} {
		if strings.Join(got, "|") != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
