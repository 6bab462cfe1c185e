package watchdog

import (
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// haltDevice is the AIX backend; it has been compiled but never run. AIX has no watchdog device, so it relies on the
// deadman's own timer alone.
type haltDevice struct{ timeout time.Duration }

// rebootHalt is RB_HALT from <sys/reboot.h>. It has not been verified on a real machine; halt -q is run if the call
// returns.
const rebootHalt = 1

func openHalt() (Device, error) { return &haltDevice{}, nil }

func (d *haltDevice) Facts() Facts {
	return Facts{Name: "halt", Class: lease.Process, Warnings: []wire.Warning{wire.BySystem.Warning()}}
}
func (d *haltDevice) Descriptor() int { return -1 }
func (d *haltDevice) Pet() error      { return nil }
func (d *haltDevice) SetTimeout(t time.Duration) (time.Duration, error) {
	d.timeout = t
	return t, nil
}
func (d *haltDevice) Timeout() (time.Duration, error) { return d.timeout, nil }
func (d *haltDevice) Stop() error                     { return nil }

// Reset halts the system without syncing its disks. The exec is only the fallback, because it needs the root volume
// group to respond.
func (d *haltDevice) Reset() {
	_ = syscall.Reboot(rebootHalt)
	_, _ = syscall.ForkExec("/usr/sbin/halt", []string{"halt", "-q"}, &syscall.ProcAttr{})
}

// ResetBySystem halts the system from any sufficiently privileged process. It returns only on failure, or just before
// the system halts.
func ResetBySystem() error {
	(&haltDevice{}).Reset()
	return errors.New("the system was asked to halt but is still running")
}

func openKernel(string, bool) (Device, error) { return nil, notHere(Kernel) }
func adoptKernel(string, int) (Device, error) { return nil, notHere(Kernel) }
func openReboot() (Device, error)             { return nil, notHere(Reboot) }
func adoptReboot(int) (Device, error)         { return nil, notHere(Reboot) }

func notHere(backend string) error {
	return fmt.Errorf("the deadman backend %s: %w; AIX has %s", backend, errors.ErrUnsupported, Halt)
}
