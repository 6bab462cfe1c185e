package consensus

import (
	"sync"
	"time"
)

// The code in stall*.go finds out which servers' stores are stalled and which can still write. It does not use the replicated
// log, which depends on those stores. It decides one thing: when a server with a stalled store has been tolerated for
// long enough.
//
// Safety does not depend on it. A wrong answer can cost an election or a daemon, but never gives a group two owners.

// stallCalls tracks the calls in progress on one store. It is safe for concurrent use.
type stallCalls struct {
	slow time.Duration
	late chan struct{} // signalled when a call becomes slow

	mu   sync.Mutex
	open map[*time.Timer]time.Time
}

// newStallCalls returns a tracker that considers the store stalled once a call has taken as long as slow.
func newStallCalls(slow time.Duration) *stallCalls {
	return &stallCalls{slow: slow, late: make(chan struct{}, 1), open: map[*time.Timer]time.Time{}}
}

// Begin notes a call until end is called.
func (c *stallCalls) Begin() (end func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	began := time.Now()
	t := time.AfterFunc(c.slow, func() {
		select {
		case c.late <- struct{}{}:
		default:
		}
	})
	c.open[t] = began
	return func() {
		t.Stop()
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.open, t)
	}
}

// Longest returns the age of the oldest call in progress, or 0 if there is none.
func (c *stallCalls) Longest() (d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, began := range c.open {
		d = max(d, time.Since(began))
	}
	return d
}

// Stalled returns how long the store has been stalled, or 0 if it is not.
func (c *stallCalls) Stalled() time.Duration {
	if d := c.Longest(); d >= c.slow {
		return d
	}
	return 0
}
