package member

import (
	"testing"
)

// A change wakes the existing waiters; later ones wait for the next change.
func TestSignal(t *testing.T) {
	var s Signal
	s.Fire() // no waiters
	before := s.Wait()
	s.Fire()
	select {
	case <-before:
	default:
		t.Error("not woken")
	}
	select {
	case <-s.Wait():
		t.Error("woken without a change")
	default:
	}
}
