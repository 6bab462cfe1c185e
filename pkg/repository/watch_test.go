package repository

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestWatchEndsWithAGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w watch
		for i, step := range []struct {
			after time.Duration
			beat  uint64
			want  bool
		}{
			{0, 1, false},
			{time.Second, 1, false}, // the host may be long gone
			{time.Second, 2, true},
			{time.Second, 2, true}, // it has died before our eyes
			{time.Minute, 3, false},
			{time.Second, 3, false},
			{time.Second, 4, true},
		} {
			time.Sleep(step.after)
			if w.see(Host{Ballot: 1, Beat: step.beat}, 2*time.Second); w.unbroken != step.want {
				t.Errorf("read %d: unbroken is %v", i, w.unbroken)
			}
		}
	})
}

func TestOnlyAWaitingProcessHasWatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := formatted(t, "a", "b", "c")
		a := claim(t, openAs(t, path, "a", RoleVoter))
		go func() {
			time.Sleep(3 * testTimings.Host)
			if err := a.Close(); err != nil {
				t.Error(err)
			}
		}()
		b := claim(t, openAs(t, path, "b", RoleVoter))
		if err := b.Close(); err != nil || !b.Watched() {
			t.Errorf("b has waited for its turn: watched %v, %v", b.Watched(), err)
		}
		c := claim(t, openAs(t, path, "c", RoleVoter))
		if err := c.Close(); err != nil || c.Watched() {
			t.Errorf("c has never seen a host alive: watched %v, %v", c.Watched(), err)
		}
	})
}
