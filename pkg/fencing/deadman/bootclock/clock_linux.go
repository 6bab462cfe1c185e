package bootclock

import (
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Clock is the machine's boot-time clock, CLOCK_BOOTTIME, which keeps running while the machine is suspended and never
// follows the wall clock. All processes on one machine read the same values.
type Clock struct{}

// Now reads the clock. It uses a raw system call because the call never blocks. The runtime need not be notified, so
// reading the clock does not wake the monitoring thread of an idle process.
func (Clock) Now() lease.Instant {
	var t unix.Timespec
	if _, _, errno := unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_BOOTTIME, uintptr(unsafe.Pointer(&t)), 0); errno != 0 {
		panic("CLOCK_BOOTTIME cannot be read: " + errno.Error()) // no lease can be kept without a clock
	}
	return lease.Instant(t.Nano())
}
