package scheduler

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

const patience = 5 * time.Second

func TestCaseNeedsAllThreeParts(t *testing.T) {
	for c, want := range map[StopCase]bool{
		{Holds: true, Lasted: patience, Patience: patience, Refuge: true}:     true,
		{Holds: true, Lasted: patience - 1, Patience: patience, Refuge: true}: false,
		{Lasted: time.Hour, Patience: patience, Refuge: true}:                 false,
		{Holds: true, Lasted: time.Hour, Patience: patience}:                  false,
	} {
		if c.Passes() != want {
			t.Errorf("%+v: passes is not %v", c, want)
		}
	}
}

func TestSpellAddsUpOnlyAcrossShortBreaks(t *testing.T) {
	for _, c := range []struct {
		down, up time.Duration
		lasts    bool
	}{{300 * time.Millisecond, 300 * time.Millisecond, false}, {4 * time.Second, time.Second, false}, {2 * time.Second, 100 * time.Millisecond, true}} {
		var s Spell
		now, longest := lease.Instant(1), time.Duration(0)
		for range 100 {
			s.Observe(true, now, patience)
			longest = max(longest, s.Observe(false, now.Add(c.down), patience))
			now = now.Add(c.down + c.up)
		}
		if longest >= patience != c.lasts {
			t.Errorf("%v down and %v up count as %v", c.down, c.up, longest)
		}
	}
}
