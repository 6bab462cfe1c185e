//go:build !linux

package safepath

import (
	"errors"
	"os"
)

// searchOnly opens a directory on the way to another file.
const searchOnly = os.O_RDONLY

// Pin fails, because only Linux has names for open files.
func Pin(string) (name string, release func(), err error) { return "", nil, errors.ErrUnsupported }
