package sleep

import "time"

var started = time.Now()

// Tick returns a channel that gets the time after UntilTick.
func Tick(period time.Duration) <-chan time.Time { return time.After(UntilTick(period)) }

// UntilTick returns the time until the next multiple of the period, counted from the start of the process. Chores that
// wait for it share one wake-up, which costs an idle machine more than most of them do.
func UntilTick(period time.Duration) time.Duration {
	return period - (time.Since(started)%period+period)%period // fake time lies before the start
}
