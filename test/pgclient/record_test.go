package pgclient

import (
	"strings"
	"testing"
	"time"
)

func recorded(t *testing.T, lines ...string) *Record {
	t.Helper()
	r := &Record{}
	for _, line := range lines {
		node, rest, _ := strings.Cut(line, ": ")
		if err := r.Add(node, rest); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

func TestLostRowIsFound(t *testing.T) {
	rows := recorded(t, "a: confirmed a1 1 10 0", "a: confirmed a1 3 50 0", "b: confirmed b1 3 60 0").Confirmed("")
	if lost := Missing(rows, "a1/1\na1/2\nb1/3\n"); len(lost) != 1 || lost[0].String() != "a1/3" {
		t.Errorf("lost: %v", lost)
	}
	if gap := LongestGap(rows, time.Unix(0, 20)); gap != 40 {
		t.Errorf("gap: %v", gap)
	}
}

func TestTwoPrimariesAreFound(t *testing.T) {
	first := []string{"a: primary a1 1 11 10", "a: primary a1 1 31 30"}
	for line, overlaps := range map[string]bool{
		"b: primary b1 1 21 20": true,  // one sight is enough
		"b: primary b1 1 41 40": false, // a takeover
		"b: primary b1 1 41 20": false, // a slow answer, which may be from after the takeover
		"a: primary a2 1 21 20": false,
	} {
		if got := recorded(t, append(first, line)...).TwoPrimaries(); (got != nil) != overlaps {
			t.Errorf("%s: %v", line, got)
		}
	}
}
