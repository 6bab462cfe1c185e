package watchdog

import (
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A Device is a watchdog that a deadman pets.
type Device interface {
	// Pet starts the timeout again.
	Pet() error
	// SetTimeout requests a timeout and returns the timeout in force afterwards. It may pet the device.
	SetTimeout(d time.Duration) (time.Duration, error)
	// Timeout reads the current timeout back from the device. It does not pet the device.
	Timeout() (time.Duration, error)
	// Reset resets the node now. If it returns, either it has failed or the reset is imminent.
	Reset()
	// Stop disables the watchdog and closes the descriptor, which must be the last copy. It returns an error if that is
	// impossible.
	Stop() error
	// Descriptor returns the descriptor that a second holder must keep open, or -1 if there is none.
	Descriptor() int
	// Facts describe the device.
	Facts() Facts
}

// Facts describe a device.
type Facts struct {
	Name     string // as an operator knows it
	Class    lease.Class
	NoWayOut bool // cannot be stopped once open
	Watches  bool // closing the last descriptor pets the device, so an owner's death must not close it
	Fired    bool // the device reports that it caused the last reset; false if unknown or taken over
	Warnings []wire.Warning
}

// The backends.
const (
	Kernel = "watchdog" // a Linux watchdog device
	Lab    = "lab"      // the lab's watchdog, over a unix socket
	Reboot = "reboot"   // no device: sysrq and reboot(2)
	Halt   = "halt"     // no device: AIX reboot(), then halt -q
)

// Open opens a backend's device that no other process has open, which starts its timer. It refuses a device that is
// already running, if the system can tell.
func Open(backend, path string) (Device, error) { return open(backend, path, false) }

// Reopen opens a device that may already be running. The caller must be entitled to pet it.
func Reopen(backend, path string) (Device, error) { return open(backend, path, true) }

func open(backend, path string, running bool) (Device, error) {
	switch backend {
	case Kernel:
		return openKernel(path, running)
	case Lab:
		return openLab(path)
	case LabProcess:
		return openLabProcess(path)
	case Reboot:
		return openReboot()
	case Halt:
		return openHalt()
	}
	return nil, fmt.Errorf("unknown deadman backend %q; use %s, %s, %s or %s", backend, Kernel, Lab, Reboot, Halt)
}

// Adopt takes over the descriptor of an open, running device. It does not pet the device.
func Adopt(backend, path string, fd int) (Device, error) {
	switch backend {
	case Kernel:
		return adoptKernel(path, fd)
	case Lab:
		return adoptLab(path, fd)
	case LabProcess:
		return &labProcess{path: path, fd: fd}, nil
	case Reboot:
		return adoptReboot(fd)
	}
	return nil, fmt.Errorf("the device of backend %q cannot be taken over from another process", backend)
}

// measured is the number of timeouts that pass before this machine is reset, as measured by the operator; 0 if not
// measured.
var measured int

// Measured records the operator's measurement of how many timeouts (1 or 2) pass before the watchdog resets this
// machine. Call it before opening a device.
func Measured(timeouts int) { measured = timeouts }

// DefaultPath returns the device that a backend uses if none is named.
func DefaultPath(backend string) string {
	if backend == Kernel {
		return "/dev/watchdog"
	}
	return ""
}

// errno returns the system's number of an error for a Warning, 0 if it has none.
func errno(err error) uint16 {
	if n, ok := errors.AsType[syscall.Errno](err); ok {
		return uint16(n)
	}
	return 0
}
