//go:build !linux

package nim

import (
	"errors"
	"os"
)

// lock exists only so that the package compiles everywhere. The tests run on Linux.
func lock(*os.File) error { return errors.ErrUnsupported }
