package syncs

import (
	"context"
	"errors"
	"fmt"
	"sync"
)

// This file runs calls that may never return, at most one at a time for each key.

// ErrPending means that the call has not returned yet. It goes on.
var ErrPending = errors.New("there is no answer yet")

// ErrHeld means that the call was not made, because a Hold has lasted too long. It is also an ErrPending.
var ErrHeld = fmt.Errorf("other work comes first: %w", ErrPending)

// A Flights holds the calls that have not returned. The zero value is ready, and safe for concurrent use.
type Flights struct {
	mu    sync.Mutex
	calls map[string]*call
}

type call struct {
	done chan struct{}
	err  error // set before done is closed
	hold bool  // it only keeps calls away
}

// enter returns the key's call, and whether it is the given one.
func (g *Flights) enter(key string, c *call) (*call, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if running := g.calls[key]; running != nil {
		return running, false
	}
	if g.calls == nil {
		g.calls = map[string]*call{}
	}
	g.calls[key] = c
	return c, true
}

func (g *Flights) leave(key string, c *call) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.calls, key)
	close(c.done)
}

// Do calls f, unless a call with the key is under way, and waits for the result until the context ends.
func (g *Flights) Do(ctx context.Context, key string, f func() error) error {
	for {
		c, own := g.enter(key, &call{done: make(chan struct{})})
		if own {
			go func() {
				c.err = f()
				g.leave(key, c)
			}()
		}
		select {
		case <-c.done:
			if !c.hold {
				return c.err
			}
		case <-ctx.Done():
			if c.hold {
				return ErrHeld
			}
			return ErrPending
		}
	}
}

// Pending reports whether a call with the key is under way.
func (g *Flights) Pending(key string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.calls[key] != nil
}

// Hold waits for the key's call, and delays new ones until release is called. If the context ends first, the call is
// still under way, and release does nothing.
func (g *Flights) Hold(ctx context.Context, key string) (release func()) {
	for {
		c, own := g.enter(key, &call{done: make(chan struct{}), hold: true})
		if own {
			return func() { g.leave(key, c) }
		}
		select {
		case <-c.done:
		case <-ctx.Done():
			return func() {}
		}
	}
}
