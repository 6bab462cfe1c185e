package console

import "testing"

func TestFirstReasonKeepsItsCause(t *testing.T) {
	const first = "it could not be started on n1 (unsafe program (sticky directory); fix: keep it elsewhere)"
	for _, s := range []string{first, first + "; n2 is down"} {
		if got := FirstReason(s); got != first {
			t.Errorf("%q", got)
		}
	}
}

func TestSecondsLeavesOutZeroes(t *testing.T) {
	for seconds, want := range map[float64]string{245: "4 m 5 s", 3600: "60 min", 7200: "2 h", 7500: "2 h 5 m"} {
		if got := Seconds(seconds); got != want {
			t.Errorf("%v s: %q, want %q", seconds, got, want)
		}
	}
}
