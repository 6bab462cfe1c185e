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
			if w.see(Host{Ballot: 1, Beat: step.beat}, 1, 2*time.Second); w.unbroken != step.want {
				t.Errorf("read %d: unbroken is %v", i, w.unbroken)
			}
		}
	})
}

// The node has lost its path as the host. Another has served since, and the volume was then put back.
func TestLateWriteOfAnEarlierProcessIsNoSignOfLife(t *testing.T) {
	var w watch
	for beat := range uint64(3) {
		if w.see(Host{Index: 1, Ballot: 1, Beat: beat}, 1, time.Hour); w.unbroken {
			t.Fatalf("at heartbeat %d, the process believes that it would have noticed a restore", beat)
		}
	}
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
