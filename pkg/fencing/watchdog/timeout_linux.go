package watchdog

import (
	"errors"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// This file makes a kernel device reset the machine at the timeout that it reports, neither before nor after.
//
// Many drivers restart the timer when they get a timeout or a pretimeout. So only a call that may pet sets either.

// repeatedPets is how many pets bring a controller its timeout again, if its driver does not say whether it took it.
const repeatedPets = 10

// ask makes a request whose argument and answer are d.sec.
func (d *kernelDevice) ask(request uint, sec int32) error {
	d.sec = sec
	return d.ioctl(request, unsafe.Pointer(&d.sec))
}

func (d *kernelDevice) Pet() error {
	if d.inherited {
		d.inherited = false
		_, _ = d.endPretimeout() // a pretimeout that stays makes the reset earlier, never later
	}
	if d.repeats > 0 && d.ask(unix.WDIOC_GETTIMEOUT, 0) == nil {
		_ = d.ask(unix.WDIOC_SETTIMEOUT, d.sec) // the next pet tries again
	}
	err := d.ask(unix.WDIOC_KEEPALIVE, 0)
	if err == nil && d.repeats > 0 {
		d.repeats--
	}
	return err
}

// SetTimeout rounds up to whole seconds, the kernel's unit, and reads back the timeout that the driver applied.
func (d *kernelDevice) SetTimeout(t time.Duration) (time.Duration, error) {
	sec := int32(lease.WholeSeconds(max(t, d.shortest)) / time.Second)
	err := d.set(sec)
	if errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.ENOTTY) {
		return d.Timeout()
	}
	if err != nil {
		return 0, err
	}
	// Some drivers compute a new pretimeout with each timeout, and others a new timeout when the pretimeout ends.
	if had, _ := d.endPretimeout(); had {
		if err := d.set(sec); err != nil {
			return 0, err
		}
		_, _ = d.endPretimeout()
	}
	return d.Timeout()
}

func (d *kernelDevice) set(sec int32) error {
	if d.unconfirmed {
		return d.setUnconfirmed(sec)
	}
	return atLeast(sec, func(sec int32) error { return d.ask(unix.WDIOC_SETTIMEOUT, sec) })
}

// setUnconfirmed sets the timeout of a controller whose driver hides a refusal. The driver does pass on the answer to a
// pet, so a shorter timeout counts only if the controller takes a pet right after it. A longer one that was lost cannot
// make the reset late.
func (d *kernelDevice) setUnconfirmed(sec int32) error {
	if err := d.ask(unix.WDIOC_GETTIMEOUT, 0); err != nil {
		return err
	}
	before := d.sec
	d.repeats = repeatedPets
	err := d.ask(unix.WDIOC_SETTIMEOUT, sec)
	if err == nil && sec < before {
		err = d.ask(unix.WDIOC_KEEPALIVE, 0)
	}
	if err != nil {
		_ = d.ask(unix.WDIOC_SETTIMEOUT, before) // else a successor would read a timeout that is not in force
	}
	return err
}

// endPretimeout switches off the interrupt that comes some seconds before the timeout, because it usually panics the
// machine while its lease is still valid. It reports whether there was one. Reading it back would prove nothing:
// marvell_gti_wdt goes on showing a pretimeout that it has switched off.
func (d *kernelDevice) endPretimeout() (had bool, err error) {
	if d.ask(unix.WDIOC_GETPRETIMEOUT, 0) == nil && d.sec != 0 {
		return true, d.ask(unix.WDIOC_SETPRETIMEOUT, 0)
	}
	return false, nil
}

// roundUp is how many seconds more are tried for any timeout that the device refuses.
const roundUp = 4

// atLeast sets the shortest timeout of at least sec that the device accepts. Some devices refuse short timeouts
// (iTCO_wdt below 3 s or 5 s, diag288 below 15 s), and none says which. Only the timeout in force counts, so the node
// can still work, and a takeover just takes longer.
func atLeast(sec int32, set func(int32) error) error {
	err := set(sec)
	last := max(sec+roundUp, int32(lease.LongestMinimum/time.Second))
	for next := sec + 1; next <= last && errors.Is(err, unix.EINVAL); next++ {
		err = set(next)
	}
	return err
}

func (d *kernelDevice) Timeout() (time.Duration, error) {
	if err := d.ask(unix.WDIOC_GETTIMEOUT, 0); err != nil {
		return 0, err
	}
	return time.Duration(d.sec) * time.Second, nil
}
