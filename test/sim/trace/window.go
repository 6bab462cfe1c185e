package trace

import "time"

// A Window counts the events in the current second.
type Window struct {
	from time.Duration
	n    int
}

// Count adds an event, and returns how many this second has.
func (c *Window) Count(now time.Duration) int {
	if now-c.from >= time.Second {
		c.from, c.n = now, 0
	}
	c.n++
	return c.n
}
