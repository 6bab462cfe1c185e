package repository

import (
	"testing"
	"testing/synctest"
	"time"
)

// A promise that is missing from the marks would let a restored volume pass for current after a crash.
func TestPromisesAreSavedAtOnceAndHeartbeatsSeldom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		y, err := openMemory(t.TempDir(), "agent", UUID{})
		if err != nil {
			t.Fatal(err)
		}
		defer y.lock.Close()
		for i, step := range []struct {
			seen  highWater
			host  hostBeat
			after time.Duration
			saved bool
		}{
			{seen: highWater{Beat: 1}, saved: true},
			{seen: highWater{Beat: 2, Host: 2}, after: time.Minute},
			{seen: highWater{Beat: 3}, after: beatsSavedEvery, saved: true},
			{seen: highWater{Ballot: 1}, after: saveEvery, saved: true},
			{seen: highWater{Mbal: 1}, after: saveEvery, saved: true},
			{seen: highWater{Pub: 1}, after: saveEvery, saved: true},
			{seen: highWater{Mail: 1}, after: saveEvery, saved: true},
			{host: hostBeat{term: 1}, after: saveEvery, saved: true},
			{host: hostBeat{tail: 1}, after: saveEvery, saved: true},
		} {
			time.Sleep(step.after)
			y.noteTail(0, step.host)
			stored := &memory{path: y.path}
			err := y.see(0, step.seen, highWater{})
			y.saveSoon()
			if synctest.Wait(); err != nil || stored.load(UUID{}) != nil || (stored.of(0) == y.of(0)) != step.saved {
				t.Errorf("step %d: the disk has %+v of %+v (%v)", i, stored.of(0), y.of(0), err)
			}
		}
	})
}
