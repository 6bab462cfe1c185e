package member

import (
	"sync"
)

// A Signal wakes the goroutines that wait for a change.
type Signal struct {
	mu sync.Mutex
	ch chan struct{} // nil if there are no waiters
}

// Fire wakes all waiters. It does not block.
func (s *Signal) Fire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ch != nil {
		close(s.ch)
		s.ch = nil
	}
}

// Wait returns a channel that is closed at the next Fire. Get it before reading the state that may change.
func (s *Signal) Wait() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ch == nil {
		s.ch = make(chan struct{})
	}
	return s.ch
}
