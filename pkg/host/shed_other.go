//go:build !linux

package host

import "errors"

// ShedProgram does nothing on this system.
func ShedProgram(int) error { return errors.ErrUnsupported }
