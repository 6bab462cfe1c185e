package deadman

import "github.com/holdfast-ha/holdfast/pkg/fencing/deadman/bootclock"

// BootClock is the machine's boot-time clock. It implements lease.Clock. On AIX it is the best monotonic clock
// available.
type BootClock = bootclock.Clock
