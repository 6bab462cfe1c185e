package sleep

import (
	"sync"
	"time"
)

// awakeSteps is the number of timers that make up a limit. A pause of any length uses up only one of them.
const awakeSteps = 8

// AfterAwake calls f in its own goroutine once this process has been running for about d, unless stop is called first.
// It is for limits on others: while this process stands still, it can neither ask them nor take their answer. No lease
// may depend on it.
func AfterAwake(d time.Duration, f func()) (stop func()) {
	var mu sync.Mutex
	var t *time.Timer
	step, left := d/awakeSteps, awakeSteps
	mu.Lock()
	defer mu.Unlock()
	t = time.AfterFunc(step+d%awakeSteps, func() {
		mu.Lock()
		left--
		due := left == 0
		if left > 0 {
			t.Reset(step)
		}
		mu.Unlock()
		if due {
			f()
		}
	})
	return func() {
		mu.Lock()
		defer mu.Unlock()
		left = 0
		t.Stop()
	}
}
