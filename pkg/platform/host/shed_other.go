//go:build !linux

package host

import "errors"

// ResidentSize is not known on this system.
func ResidentSize() (int, error) { return 0, errors.ErrUnsupported }

// ShedProgram does nothing on this system.
func ShedProgram() error { return errors.ErrUnsupported }
