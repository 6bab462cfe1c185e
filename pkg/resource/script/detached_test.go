package script

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestDetachedScriptWaitsBrieflyForItsPredecessor(t *testing.T) {
	for _, c := range []struct {
		name, sequence        string
		lasts, patience, want time.Duration
	}{
		{"a quick one ends first", "web", time.Second / 2, headStart, time.Second / 2},
		{"a slow one gets a head start", "web", time.Hour, headStart, headStart},
		{"a stop waits less", "web", time.Hour, headStartBeforeStop, headStartBeforeStop},
		{"another sequence does not wait", "mail", time.Hour, headStart, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var l launches
			began := time.Now()
			defer time.AfterFunc(c.lasts, l.enter(t.Context(), "web", headStart)).Stop()
			if l.enter(t.Context(), c.sequence, c.patience); time.Since(began) != c.want {
				t.Errorf("%s: it waited for %v", c.name, time.Since(began))
			}
		})
	}
}
