package host

import "sync/atomic"

var resident atomic.Bool

// StayResident loads this program into memory and locks it there, along with all memory that the process uses now or
// later. Otherwise a goroutine that faults on a page of a stalled disk would stop all others at the next garbage
// collection. Children do not inherit the lock. It returns errors.ErrUnsupported on systems where it locks nothing.
func StayResident() error {
	err := lockMemory()
	resident.Store(err == nil)
	return err
}

// Resident reports whether StayResident has succeeded. If so, code that maps a file must lock the mapping too.
func Resident() bool { return resident.Load() }
