//go:build !aix

package breakglass

import (
	"os"
	"syscall"
)

// locksReadOnly says whether lockFile works on a file that is open only for reading.
const locksReadOnly = true

// lockFile takes the file's lock for this process, or fails at once.
func lockFile(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) }
