package watchdog

import (
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// OverDriver returns the kernel backend over a stand-in for a driver, as Open or Adopt returns it.
func OverDriver(ioctl func(uint, unsafe.Pointer) error, adopted bool) (Device, error) {
	d, err := newKernel("double", -1, ioctl)
	if err != nil {
		return nil, err
	}
	_ = unix.Close(d.sysrq) // not needed: no test calls Reset
	if !adopted {
		d.opened()
	}
	return d, nil
}

// UseRoot makes the package read /sys and /proc below dir until the test ends.
func UseRoot(t *testing.T, dir string) {
	machineRoot = dir
	t.Cleanup(func() { machineRoot = "" })
}
