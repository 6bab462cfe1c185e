//go:build !linux

package ondisk

import "os"

// Open opens a disk for reading.
func Open(path string) (*os.File, error) { return os.Open(path) }
