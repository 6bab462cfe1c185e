package systemd

import (
	"time"

	"golang.org/x/sys/unix"
)

// timeOf converts a past reading of the monotonic clock. It returns the zero time if it cannot.
func timeOf(reading time.Duration) time.Time {
	now := time.Now() // first, so that a delay cannot make the result later
	var clock unix.Timespec
	if unix.ClockGettime(unix.CLOCK_MONOTONIC, &clock) != nil || reading > time.Duration(clock.Nano()) {
		return time.Time{}
	}
	return now.Add(reading - time.Duration(clock.Nano()))
}
