package watchdog

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
)

// kernelDevice is a Linux watchdog device.
type kernelDevice struct {
	fd    int
	ioctl control
	sec   int32
	facts Facts
	resetter

	shortest    time.Duration // a shorter timeout could end while the kernel holds a pet back
	unconfirmed bool          // see driver
	repeats     int           // pets that still have to set the timeout again
	inherited   bool          // it was taken over and not petted since, so it may still have a pretimeout
}

// Flags of struct watchdog_info.
const (
	flagSetTimeout = 0x0080
	flagMagicClose = 0x0100
	statusReset    = 0x0020 // WDIOF_CARDRESET in the boot status: the watchdog caused the last reboot
)

// watchdogInfo is the kernel's struct watchdog_info.
type watchdogInfo struct {
	Options  uint32
	Firmware uint32
	Identity [32]byte
}

func openKernel(path string, running bool) (Device, error) {
	if path == "" {
		path = DefaultPath(Kernel)
	}
	// Opening the device pets it. A device that is running although no process has it open belonged to a deadman that
	// died along with all copies of its descriptor. The leader counts from that deadman's last grant, so the device
	// must be left to fire (attack A2).
	if !running && attribute(sysfsOf(path), "state") == "active" {
		return nil, fmt.Errorf("the watchdog %s is already running. Either another process has it open (systemd's RuntimeWatchdogSec=, "+
			"watchdogd, sbd), or its last owner died without closing it. Holdfast does not open it, because that would restart its timer; "+
			"if nothing else does, it resets this node when its timeout ends", path)
	}
	fd, err := unix.Open(path, unix.O_WRONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		if errors.Is(err, unix.EBUSY) {
			return nil, fmt.Errorf("open the watchdog %s: another process has it open: %w", path, err)
		}
		if errors.Is(err, unix.ENOENT) {
			return nil, fmt.Errorf("open the watchdog: %s does not exist on this machine. A virtual machine gets a watchdog from its hypervisor; a physical machine can "+
				"use softdog: systemctl enable --now holdfast-softdog (or, until the next boot: modprobe softdog nowayout=1): %w", path, err)
		}
		return nil, fmt.Errorf("open the watchdog %s: %w", path, err)
	}
	d, err := newKernel(path, fd, controlOf(fd))
	if err != nil {
		if !running {
			_, _ = unix.Write(fd, []byte("V"))
		}
		unix.Close(fd)
		return nil, err
	}
	d.opened()
	return d, nil
}

// opened prepares a device that was just opened, and so may be petted.
func (d *kernelDevice) opened() {
	// Many drivers do not know whether they caused the last reboot, and return 0 or an error, which counts as no.
	d.facts.Fired = d.ask(unix.WDIOC_GETBOOTSTATUS, 0) == nil && d.sec&statusReset != 0
	d.inherited = false
	if _, err := d.endPretimeout(); err != nil {
		d.facts.Warnings = append(d.facts.Warnings, wire.Pretimeout.Warning())
	}
}

func adoptKernel(path string, fd int) (Device, error) {
	d, err := newKernel(path, fd, controlOf(fd))
	if err != nil {
		return nil, err
	}
	return d, nil
}

func newKernel(path string, fd int, ioctl control) (*kernelDevice, error) {
	var info watchdogInfo
	if err := ioctl(unix.WDIOC_GETSUPPORT, unsafe.Pointer(&info)); err != nil {
		return nil, fmt.Errorf("query the features of the watchdog %s: %w", path, err)
	}
	d := &kernelDevice{fd: fd, ioctl: ioctl, resetter: newResetter(), inherited: true}
	identity := string(info.Identity[:max(0, bytes.IndexByte(info.Identity[:], 0))])
	d.facts = Facts{Name: fmt.Sprintf("%s (%s)", path, identity), Watches: true}
	known, dir := drivers[identity], sysfsOf(path)
	d.facts.Warnings = slices.Concat(known.habits(), []wire.Warning{wire.KnowsHabits.Warning()}, d.resetter.warnings)
	if delay := wire.SlackOf(d.facts.Warnings).Fixed; delay > 0 {
		d.shortest = delay + time.Second // the device may round a timeout down
	}
	if known.unconfirmed { // its last owner may have left it with another timeout than the driver shows
		d.unconfirmed, d.repeats = true, repeatedPets
	}
	switch known.parameter(dir, identity, "nowayout") {
	case "1", "Y":
		d.facts.NoWayOut = true
	case "0", "N":
		d.warn(wire.NoNowayout)
	default:
		d.warn(wire.UnknownWayout)
	}
	if info.Options&flagMagicClose == 0 && !known.keeps && !d.facts.NoWayOut {
		return nil, fmt.Errorf("the driver %q of the watchdog %s stops the timer when the device is closed, so that it would not reset the node when the deadman "+
			"dies; load it with nowayout=1 or use another device", identity, path)
	}
	class, warnings := known.judge(d.facts.NoWayOut, known.software && virtual(""), known.parameter(dir, identity, "action"))
	d.facts.Class, d.facts.Warnings = class, append(d.facts.Warnings, warnings...)
	return d, nil
}

func (d *kernelDevice) warn(t wire.Trouble) {
	d.facts.Warnings = append(d.facts.Warnings, wire.Warning{Trouble: t})
}

func (d *kernelDevice) Facts() Facts    { return d.facts }
func (d *kernelDevice) Descriptor() int { return d.fd }

// A control makes a request of a device's driver.
type control func(request uint, arg unsafe.Pointer) error

func controlOf(fd int) control {
	return func(request uint, arg unsafe.Pointer) error {
		if _, _, e := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), uintptr(request), uintptr(arg)); e != 0 {
			return e
		}
		return nil
	}
}

func (d *kernelDevice) Stop() error {
	if d.facts.NoWayOut {
		return fmt.Errorf("the watchdog %s cannot be stopped because its driver is loaded with nowayout", d.facts.Name)
	}
	if _, err := unix.Write(d.fd, []byte("V")); err != nil {
		return fmt.Errorf("write the magic character to the watchdog %s: %w", d.facts.Name, err)
	}
	return unix.Close(d.fd)
}

// sysfsOf returns the sysfs directory of a watchdog device, or "" if there is none. /dev/watchdog is the legacy name of
// the first device.
func sysfsOf(path string) string {
	var st unix.Stat_t
	if unix.Stat(path, &st) != nil || st.Mode&unix.S_IFMT != unix.S_IFCHR {
		return ""
	}
	major, minor := unix.Major(st.Rdev), unix.Minor(st.Rdev)
	if major == 10 && minor == 130 {
		return "/sys/class/watchdog/watchdog0"
	}
	return "/sys/dev/char/" + strconv.Itoa(int(major)) + ":" + strconv.Itoa(int(minor))
}

// attribute reads a small sysfs file. It returns "" if the file does not exist.
func attribute(dir, name string) string {
	if dir == "" {
		return ""
	}
	b, err := os.ReadFile(dir + "/" + name)
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(b))
}
