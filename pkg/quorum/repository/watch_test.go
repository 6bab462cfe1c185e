package repository

import (
	"os"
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
			{time.Second, 2, false}, // that may be a late write, on a restored volume
			{time.Second, 2, false},
			{time.Second, 3, true},
			{time.Second, 3, true}, // it has died before our eyes
			{time.Minute, 4, false},
			{time.Second, 4, false},
			{time.Second, 9, false},
			{time.Second, 10, true},
		} {
			time.Sleep(step.after)
			if w.see(Host{Ballot: 1, Beat: step.beat, vouches: true}, 1, 2*time.Second); w.unbroken != step.want {
				t.Errorf("read %d: unbroken is %v", i, w.unbroken)
			}
		}
	})
}

// The node has lost its path as the host. Another has served since, and the volume was then put back.
func TestLateWriteOfAnEarlierProcessIsNoSignOfLife(t *testing.T) {
	var w watch
	for beat := range uint64(3) {
		if w.see(Host{Index: 1, Ballot: 1, Beat: beat, vouches: true}, 1, time.Hour); w.unbroken {
			t.Fatalf("at heartbeat %d, the process believes that it would have noticed a restore", beat)
		}
	}
}

func TestReleaseAloneVouchesForNothing(t *testing.T) {
	var w watch
	w.see(Host{Ballot: 1, Beat: 1, vouches: true}, 1, time.Hour)
	w.see(Host{Ballot: 1, Beat: 2, vouches: true}, 1, time.Hour)
	if w.see(Host{Ballot: 1, Beat: 2, vouches: true, Released: true}, 1, time.Hour); w.unbroken {
		t.Error("the heartbeat may be that of a restored copy, but the process believes that it would have noticed")
	}
}

// A copy made between the announcement of a claim and its publication has the records of the claim before.
func TestHeartbeatOfAnUnpublishedClaimVouchesForNothing(t *testing.T) {
	v := openAs(t, formatted(t, "a", "b"), "b", RoleVoter)
	for published, want := range map[uint64]bool{1: false, 2: true} {
		if h := v.host([]ballot{{mbal: 2, pub: published}, {}}, []hostBeat{{ballot: 2, seq: 7}, {}}); h.vouches != want {
			t.Errorf("claim %d is published, and a heartbeat of claim 2 vouches: %v", published, h.vouches)
		}
	}
}

// The volume goes back to an earlier claim of its host, whose heartbeats go on until it notices.
func TestHeartbeatOnARestoredVolumeVouchesForNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := formatted(t, "a", "b")
		a := claim(t, openAs(t, path, "a", RoleVoter))
		older, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := a.Compact([][]byte{[]byte("b is dead, and a has its group")}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if err := os.WriteFile(path, older, 0o600); err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(testTimings.Host, func() { _ = a.Check() }) // that ends its claim
		b := claim(t, openAs(t, path, "b", RoleVoter))
		if err := b.Close(); err != nil || b.Watched() {
			t.Errorf("b has taken over old records, and believes that it would have noticed: %v, %v", b.Watched(), err)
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
