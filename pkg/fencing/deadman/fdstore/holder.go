// Package fdstore keeps a second copy of a watchdog's open descriptor, so that the death of a single process does not
// close it, and hands the copy to the next deadman. Closing the last copy pets the device, and stops it with some
// drivers (attack A2).
//
// There are two stores: a dedicated process (Run) and systemd's descriptor store. Along with the device, both keep a
// pidfd of the deadman that handed it over, which lets its successor see that it is gone.
//
// A copy can still be lost: if both holders die, the device is closed. An armed node must then count the watchdog's
// timeout twice, which is why the deadman watches its holder.
package fdstore

import "errors"

// ErrUnsupported is returned on systems where the package cannot pass descriptors.
var ErrUnsupported = errors.New("this system does not let a second process hold a descriptor")

// A Copy holds the descriptors that a store passes to a successor. Label names the device, so that a copy of another
// device is not adopted.
type Copy struct {
	Device int
	PidFD  int // of the predecessor
	Label  string
}

// MaxLabel is the maximum length of a label in bytes. Longer labels are truncated.
const MaxLabel = 120
