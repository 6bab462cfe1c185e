package ondisk

import (
	"os"

	"golang.org/x/sys/unix"
)

// Open opens a disk for reading, and drops what the cache has of it. Another node, or DRBD, may have written since.
func Open(path string) (*os.File, error) {
	f, err := os.Open(path)
	if err == nil {
		_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) // it fails only for what has no cache
	}
	return f, err
}
