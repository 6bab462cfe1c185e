package host

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// LiftFileSizeLimit lets this process and its children write files of any size. On AIX both limits are 1 GiB by default,
// and a change in /etc/security/limits does not reach what init has started. Without the right to lift the hard limit,
// the process gets that one.
func LiftFileSizeLimit() {
	var size syscall.Rlimit
	if syscall.Setrlimit(unix.RLIMIT_FSIZE, &syscall.Rlimit{Cur: unix.RLIM_INFINITY, Max: unix.RLIM_INFINITY}) != nil &&
		syscall.Getrlimit(unix.RLIMIT_FSIZE, &size) == nil {
		size.Cur = size.Max
		_ = syscall.Setrlimit(unix.RLIMIT_FSIZE, &size) // a verification reports what remains
	}
}

// FileSizeLimit returns the size in bytes beyond which this process cannot write a file, or 0 if there is none.
func FileSizeLimit() uint64 {
	var size syscall.Rlimit
	if syscall.Getrlimit(unix.RLIMIT_FSIZE, &size) != nil || size.Cur >= unix.RLIM_INFINITY {
		return 0
	}
	return size.Cur
}
