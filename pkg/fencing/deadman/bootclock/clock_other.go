//go:build !linux && !aix

package bootclock

import "github.com/holdfast-ha/holdfast/pkg/model/lease"

// Clock cannot be read on this system.
type Clock struct{}

// Now panics, because a node on this operating system cannot hold a lease.
func (Clock) Now() lease.Instant { panic("Holdfast does not know the boot-time clock of this system") }
