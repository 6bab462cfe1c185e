package syncs

import (
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A stop is reported as done on the word of such a look, so one that began earlier could hide a process.
func TestFreshSeesWhatHappenedBeforeTheCall(t *testing.T) {
	var r Reading[int64]
	var world, looks atomic.Int64
	const callers, calls = 16, 500
	var all sync.WaitGroup
	for range callers {
		all.Go(func() {
			for range calls {
				mine := world.Add(1)
				seen, _ := r.Fresh(func() (int64, error) {
					now := world.Load()
					looks.Add(1)
					runtime.Gosched()
					return now, nil
				})
				if seen < mine {
					t.Errorf("after change %d, a look showed only %d", mine, seen)
					return
				}
			}
		})
	}
	all.Wait()
	if looks.Load() == callers*calls {
		t.Error("no look was shared")
	}
}

func TestWithinTakesOnlyAYoungAndGoodLook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r Reading[int]
		var fault error
		looks := 0
		look := func() (int, error) { looks++; return looks, fault }
		want := func(n int, age time.Duration) {
			t.Helper()
			if got, _ := r.Within(age, look); got != n {
				t.Errorf("got look %d, want %d", got, n)
			}
		}
		want(1, time.Second)
		want(1, time.Second)
		want(2, 0)
		<-time.After(time.Second)
		fault = errors.New("unreadable")
		want(3, time.Second)
		want(4, time.Second)
	})
}
