package health

import (
	"testing"
	"time"
)

func TestTimesInSentencesAreLocal(t *testing.T) {
	now, place := time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC), time.FixedZone("", 3600)
	for sentence, want := range map[string]string{
		"gw has failed on n2 since 2026-01-05T09:00:07Z (no answer)": "gw has failed on n2 since 10:00:07 (no answer)",
		"it tries again at 2026-01-05T23:30:00Z. To try now":         "it tries again at 2026-01-06 00:30. To try now",
		"/log/2026-01-05T09:00:07Z is missing":                       "/log/2026-01-05T09:00:07Z is missing",
		"since 2026-13-05T09:00:07Z":                                 "since 2026-13-05T09:00:07Z",
	} {
		if got := LocalTimes(sentence, place, now); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestOnlyARepeatedCauseIsLeftOut(t *testing.T) {
	const first = `it failed on n1 (start application shop: /opt/shop/start ended with exit status 3: "no licence")`
	for line, repeats := range map[string]bool{
		`n2 (start script of shop: /opt/shop/start ended with exit status 3: "no licence")`:    true,
		`n2 (start application shop: /opt/shop/start ended with exit status 3: "disk full")`:   false,
		`n2 (start application shop: /opt/other/start ended with exit status 3: "no licence")`: false,
	} {
		if got := Once(first, line); (got == "n2 (as above)") != repeats || !repeats && got != line {
			t.Errorf("%s became %s", line, got)
		}
	}
}
