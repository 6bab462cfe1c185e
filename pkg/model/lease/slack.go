package lease

import "time"

// Slack says how long after its timeout a watchdog may fire. A node adds it to R in its Armed fact, so a leader of any
// release waits for it.
type Slack struct {
	Fixed   time.Duration // the kernel may pass a pet on to the device that much later
	Percent int           // the device's second may be that much longer
}

// The most slack that one timeout of a device can have. A device that may be later counts its timeout twice instead.
const (
	MostFixedSlack   = 3 * time.Second
	MostPercentSlack = 2
)

// LongestMinimum is the longest timeout that a deadman sets because its device refuses all shorter ones.
const LongestMinimum = time.Minute

// Of returns the slack of that timeout.
func (s Slack) Of(timeout time.Duration) time.Duration {
	return s.Fixed + timeout*time.Duration(s.Percent)/100
}
