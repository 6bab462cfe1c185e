package monitor

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// An operator starts the application by hand and resumes its group at once. One who leaves it stopped does not wait.
func TestResumedApplicationGetsItsStabilizationTime(t *testing.T) {
	for name, c := range map[string]struct{ starting, well, waits bool }{
		"starting": {true, false, true}, "stopped": {false, false, false}, "well at first": {true, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPatient()
				p.well.Store(true)
				first := Watch(t.Context(), p.Config)
				p.after(t, time.Hour)
				first.Stop()
				p.Memory.LookAway()
				p.well.Store(c.well)
				p.Running, p.MayBeStarting = true, func(context.Context, time.Duration) bool { return c.starting }
				defer Watch(t.Context(), p.Config).Stop()
				synctest.Wait()
				p.well.Store(false)
				if c.waits {
					p.after(t, DefaultMethodStabilization-2*time.Second)
				}
				p.after(t, 5*time.Second, Unhealthy, Restarting)
			})
		})
	}
}

// A person's start comes a second after the cluster's restart. On other days nothing looks for a second instance.
func TestSecondInstanceIsShownWhileItLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPatient()
		var looks atomic.Int32
		var ended atomic.Bool
		p.Twins = func() []int {
			if looks.Add(1); ended.Load() {
				return nil
			}
			return []int{41, 42}
		}
		p.Restart = func(context.Context, string) error { p.well.Store(true); return nil }
		p.well.Store(true)
		defer Watch(t.Context(), p.Config).Stop()
		check := func(want string, looking bool) {
			t.Helper()
			time.Sleep(5 * time.Minute)
			before := looks.Load()
			time.Sleep(time.Minute)
			if got := p.Memory.Remarks().Twins; got != want || (looks.Load() > before) != looking {
				t.Errorf("twins %q after %d more looks, want %q", got, looks.Load()-before, want)
			}
		}
		check("", false)
		p.well.Store(false)
		check("41 42", true)
		ended.Store(true)
		check("", false)
	})
}

// A job of cron starts a broken application every half minute.
func TestEndlessStartsByOthersDoNotHideAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPatient()
		p.AwaitRequestedStart = func(context.Context) time.Time { return time.Now().Add(-30 * time.Second) }
		w := Watch(t.Context(), p.Config)
		time.Sleep(5 * DefaultMethodStabilization)
		w.Stop()
		if !slices.Contains(p.kinds, Restarting) {
			t.Errorf("events: %v", p.kinds)
		}
	})
}
