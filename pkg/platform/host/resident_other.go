//go:build !linux

package host

import "errors"

// lockMemory does nothing on AIX, which can only lock a whole address space, including the parts that Go has merely
// reserved.
func lockMemory() error { return errors.ErrUnsupported }
