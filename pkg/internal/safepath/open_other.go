//go:build !linux

package safepath

import "os"

// searchOnly opens a directory on the way to another file.
const searchOnly = os.O_RDONLY
