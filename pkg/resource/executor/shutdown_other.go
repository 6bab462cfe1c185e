//go:build !linux

package executor

import "time"

func showsVitals() bool { return false }

func vitalsOf([]int) map[int]vitals { return nil }

// An effortMeter sees no work on this system.
type effortMeter struct{ began time.Time }

func (m *effortMeter) idleFor([]int) time.Duration {
	if m.began.IsZero() {
		m.began = time.Now()
	}
	return time.Since(m.began)
}
