package watchdog

import (
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// resetter resets a Linux node. It first tries sysrq, which neither stops devices nor writes to disks, and then
// reboot(2).
type resetter struct {
	sysrq    int
	warnings []wire.Warning
}

var sysrqReboot = []byte("b")

// newResetter opens /proc/sysrq-trigger in advance, so that the reset needs no file system.
func newResetter() resetter {
	r := resetter{warnings: []wire.Warning{wire.BySystem.Warning()}}
	fd, err := unix.Open("/proc/sysrq-trigger", unix.O_WRONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		fd = -1
		r.warnings = append(r.warnings, wire.Warning{Trouble: wire.NoSysrq, Errno: errno(err)})
	}
	r.sysrq = fd
	return r
}

func (r *resetter) Reset() {
	if r.sysrq >= 0 {
		_, _ = unix.Write(r.sysrq, sysrqReboot)
	}
	_ = unix.Reboot(unix.LINUX_REBOOT_CMD_RESTART)
}

// ResetBySystem resets the node the way a deadman without a device does. Any sufficiently privileged process may call
// it. It returns only on failure, or just before the reset.
func ResetBySystem() error {
	r := newResetter()
	r.Reset()
	return errors.New("the system was asked to reset the node, by sysrq and by reboot(2), but is still running")
}

// rebootDevice has no real device, and relies on the deadman's own timer alone.
type rebootDevice struct {
	resetter
	fd      int
	timeout time.Duration
}

// openReboot opens a placeholder descriptor, from which a successor can tell that it has a predecessor.
func openReboot() (Device, error) {
	fd, err := unix.Open("/dev/null", unix.O_WRONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open /dev/null: %w", err)
	}
	return adoptReboot(fd)
}

func adoptReboot(fd int) (Device, error) { return &rebootDevice{resetter: newResetter(), fd: fd}, nil }

func (d *rebootDevice) Facts() Facts {
	return Facts{Name: "reboot", Class: lease.Process, Warnings: d.warnings}
}
func (d *rebootDevice) Descriptor() int { return d.fd }
func (d *rebootDevice) Pet() error      { return nil }
func (d *rebootDevice) SetTimeout(t time.Duration) (time.Duration, error) {
	d.timeout = t
	return t, nil
}
func (d *rebootDevice) Timeout() (time.Duration, error) { return d.timeout, nil }
func (d *rebootDevice) Stop() error                     { return unix.Close(d.fd) }

func openHalt() (Device, error) {
	return nil, fmt.Errorf("the backend %s is available on AIX only; use %s", Halt, Reboot)
}
