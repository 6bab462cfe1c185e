package watchdog

import (
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A Later is a running device that nobody has open, because its deadman and the holder of its descriptor both died.
// Opening it may pet it, so it is not opened until the first pet, which needs a right that this deadman does not have
// yet. Until then the device keeps counting, and only the last deadman's information about it is available.
type Later struct {
	Device // nil until it is opened

	backend, path string
	facts         Facts
	timeout       time.Duration
}

// NewLater returns a stand-in for the device that is used until the first pet. s is the previous deadman's description
// of itself.
func NewLater(backend, path string, s wire.State) *Later {
	l := &Later{backend: backend, path: path, timeout: s.Watchdog,
		facts: Facts{Name: backend + " " + path, Class: lease.Process, NoWayOut: s.NoWayOut, Watches: true}}
	if s.Independent {
		l.facts.Class = lease.Independent
	}
	for _, w := range s.Warnings {
		if w != (wire.Warning{}) {
			l.facts.Warnings = append(l.facts.Warnings, w)
		}
	}
	return l
}

// open opens the device if it is not open.
func (l *Later) open() error {
	if l.Device != nil {
		return nil
	}
	d, err := Reopen(l.backend, l.path)
	if err != nil {
		return err
	}
	l.Device = d
	return nil
}

// Opened reports whether the device is open.
func (l *Later) Opened() bool { return l.Device != nil }

// Pet opens the device if need be, and pets it.
func (l *Later) Pet() error {
	if err := l.open(); err != nil {
		return err
	}
	return l.Device.Pet()
}

// SetTimeout also opens the device, because setting a timeout pets.
func (l *Later) SetTimeout(t time.Duration) (time.Duration, error) {
	if err := l.open(); err != nil {
		return 0, err
	}
	return l.Device.SetTimeout(t)
}

// Timeout returns the last known timeout.
func (l *Later) Timeout() (time.Duration, error) {
	if l.Device == nil {
		return l.timeout, nil
	}
	return l.Device.Timeout()
}

// Reset resets the node, with the device or without.
func (l *Later) Reset() {
	switch {
	case l.Device != nil:
		l.Device.Reset()
	case l.backend == Lab:
		_ = ResetByLab(l.path) // a failure cannot be handled; the timer keeps running
	default:
		_ = ResetBySystem()
	}
}

// Stop stops the device, which requires opening it first.
func (l *Later) Stop() error {
	if err := l.open(); err != nil {
		return fmt.Errorf("stop the watchdog %s: %w", l.path, err)
	}
	return l.Device.Stop()
}

// Descriptor is -1 until the device is open.
func (l *Later) Descriptor() int {
	if l.Device == nil {
		return -1
	}
	return l.Device.Descriptor()
}

// Facts returns the last deadman's facts until the device is open.
func (l *Later) Facts() Facts {
	if l.Device == nil {
		return l.facts
	}
	return l.Device.Facts()
}
