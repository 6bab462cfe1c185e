package nim

import (
	"os"
	"syscall"
)

// lock waits until no other command holds the file.
func lock(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX) }
