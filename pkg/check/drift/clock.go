package drift

import "syscall"

// FileTime reads the clock by which the kernel stamps files, in nanoseconds.
func FileTime() int64 {
	var now syscall.Timeval
	_ = syscall.Gettimeofday(&now) // it fails only for a bad address
	return now.Nano()
}
