package watchdog_test

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/fencing/watchdog"
)

const ms = time.Millisecond

// habits describe a stand-in for a driver and its device. They follow the sources of Linux 6.12 (drivers/watchdog and
// drivers/char/ipmi/ipmi_watchdog.c), and of QEMU. None was compared with real hardware.
type habits struct {
	identity string
	kernel   string // the release; "" is 6.12

	minimum    int32         // the driver refuses shorter timeouts
	period     time.Duration // the device rounds its timeout down to a multiple of this
	second     time.Duration // how long the device's second lasts, if not one
	holdsBack  time.Duration // the kernel leaves that much time between two pets
	noTable    bool          // the firmware's table cannot be read
	controller bool          // the driver hides the device's refusal of a timeout, and does not show in the class

	pretimeout int32 // seconds before the timeout at which the machine panics
	third      bool  // each timeout makes the pretimeout a third of it, and it is shown even while it is off
	returns    bool  // each timeout switches the pretimeout on again
	keeps      bool  // the driver refuses to switch it off
	hidden     bool  // the driver does not show it
}

var driverHabits = map[string]habits{
	"softdog":               {identity: "Software Watchdog"},
	"hpwdt":                 {identity: "HPE iLO2+ HW Watchdog Timer", pretimeout: 9},
	"marvell_gti_wdt":       {identity: "Marvell GTI watchdog", minimum: 3, pretimeout: 10, third: true},
	"returning pretimeout":  {identity: "invented", pretimeout: 10, third: true, returns: true},
	"wdat_wdt":              {identity: "wdat_wdt", minimum: 3, period: 600 * ms},
	"wdat_wdt 5.14":         {identity: "wdat_wdt", kernel: "5.14.0-70.el9.x86_64", period: 600 * ms, holdsBack: 2400 * ms},
	"wdat_wdt 6.0 no table": {identity: "wdat_wdt", kernel: "6.0.19", period: 600 * ms, holdsBack: 1200 * ms, noTable: true},
	"da9062_wdt":            {identity: "DA9062 WDT", minimum: 2, holdsBack: 300 * ms},
	"bd9576_wdt":            {identity: "BD957x Watchdog", holdsBack: 1500 * ms},
	"IPMI":                  {identity: "IPMI", controller: true},
	"IPMI with pretimeout":  {identity: "IPMI", controller: true, pretimeout: 5},
	"i6300esb in QEMU":      {identity: "i6300ESB timer", second: 1024 * 32768 * 30},
	"i6300esb at 33 MHz":    {identity: "i6300ESB timer", second: 1024 * 32768 * time.Second / 33e6},
	"diag288":               {identity: "z Watchdog", minimum: 15},
}

// install writes what the kernel shows of the running device into dir, and makes the product look there.
func (h habits) install(t *testing.T, dir string) {
	t.Helper()
	files := map[string]string{"proc/sys/kernel/osrelease": "6.12.0"}
	if h.kernel != "" {
		files["proc/sys/kernel/osrelease"] = h.kernel
	}
	pretimeout := strconv.Itoa(int(h.pretimeout))
	if h.controller {
		const module = "sys/module/ipmi_watchdog/parameters/"
		files[module+"nowayout"], files[module+"pretimeout"] = "N", pretimeout
	} else {
		const class = "sys/class/watchdog/watchdog0/"
		files[class+"identity"], files[class+"state"], files[class+"pretimeout"] = h.identity, "active", pretimeout
	}
	if h.period != 0 && !h.noTable {
		table := append([]byte("WDAT"), make([]byte, 44)...)
		for _, v := range []uint32{uint32(h.period / ms), 1023, 4, 0x81, 0} { // period, most and least count, flags, entries
			table = binary.LittleEndian.AppendUint32(table, v)
		}
		files["sys/firmware/acpi/tables/WDAT"] = string(table)
	}
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	watchdog.UseRoot(t, dir)
}

// A double plays an open device with these habits, in the time of a synctest bubble.
type double struct {
	habits

	mu       sync.Mutex
	shown    int32 // the driver's timeout
	loaded   int32 // the device's
	panics   bool  // the pretimeout is on
	refuses  int   // the controller refuses so many more timeouts
	busy     bool  // the controller refuses everything
	reloaded time.Time
	waiting  time.Time // when a pet that was held back reaches the device; zero if there is none
	ends     time.Time // when the machine ends without another pet
}

func newDouble(h habits) *double {
	d := &double{habits: h, shown: 30, loaded: 30, panics: h.pretimeout != 0}
	d.reload(time.Now())
	return d
}

// reload restarts the device's timer, unless the machine has ended by then.
func (d *double) reload(at time.Time) {
	if !d.ends.IsZero() && !at.Before(d.ends) {
		return
	}
	seconds := d.loaded
	if d.panics {
		seconds -= d.pretimeout
	}
	life := time.Duration(seconds) * max(d.second, time.Second)
	d.reloaded, d.ends = at, at.Add(life.Truncate(d.period))
}

// pet is __watchdog_ping of the watchdog core.
func (d *double) pet() {
	if earliest := d.reloaded.Add(d.holdsBack); earliest.After(time.Now()) {
		d.waiting = earliest
		return
	}
	d.waiting = time.Time{}
	d.reload(time.Now())
}

func (d *double) deliver() {
	if !d.waiting.IsZero() {
		d.reload(d.waiting)
		d.waiting = time.Time{}
	}
}

// end returns when the machine has ended, or will end if nobody touches the device again.
func (d *double) end() time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.deliver()
	return d.ends
}

func (d *double) change(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
}

func (d *double) ioctl(request uint, arg unsafe.Pointer) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.waiting.After(time.Now()) {
		d.deliver()
	}
	switch value := (*int32)(arg); request {
	case unix.WDIOC_GETSUPPORT:
		info := (*[40]byte)(arg)
		copy(info[8:], d.identity)
		if !d.controller {
			*value = 0x8180 // pets, magic close, timeouts
		}
	case unix.WDIOC_KEEPALIVE:
		if d.busy {
			return unix.EINVAL
		}
		d.pet()
	case unix.WDIOC_GETTIMEOUT:
		*value = d.shown
	case unix.WDIOC_SETTIMEOUT:
		return d.setTimeout(*value)
	case unix.WDIOC_GETPRETIMEOUT:
		if *value = 0; !d.hidden && (d.panics || d.third) {
			*value = d.pretimeout
		}
	case unix.WDIOC_SETPRETIMEOUT:
		if d.keeps {
			return unix.EINVAL
		}
		d.panics = *value != 0
		d.reload(time.Now())
	default:
		return unix.ENOTTY
	}
	return nil
}

func (d *double) setTimeout(seconds int32) error {
	if seconds < d.minimum {
		return unix.EINVAL
	}
	d.shown = seconds
	if d.busy || d.refuses > 0 {
		d.refuses--
		return nil
	}
	d.loaded = seconds
	if d.third {
		d.pretimeout = seconds / 3
	}
	d.panics = (d.panics || d.returns) && seconds > d.pretimeout
	d.pet()
	return nil
}

func (d *double) device(t *testing.T, adopted bool) watchdog.Device {
	t.Helper()
	device, err := watchdog.OverDriver(d.ioctl, adopted)
	if err != nil {
		t.Fatal(err)
	}
	return device
}
