package drift

import (
	"os"
	"runtime/debug"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	// The collector works harder above usualHeap, and the process ends at mostData.
	usualHeap, mostData = 24 << 20, 256 << 20
	niceness            = 5
)

// Confine limits the child's own process, which must lead its process group. What the system refuses is left as it is:
// a child without limits is still better than none.
func Confine() {
	debug.SetGCPercent(50)
	debug.SetMemoryLimit(usualHeap)
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_DATA, &limit) == nil && limit.Cur > mostData {
		limit.Cur = mostData
		_ = syscall.Setrlimit(syscall.RLIMIT_DATA, &limit)
	}
	if group, err := unix.Getpgid(0); err == nil && group == os.Getpid() {
		_ = unix.Setpriority(unix.PRIO_PGRP, 0, niceness) // on Linux, a process would mean only one thread
	}
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("500"), 0) // it has inherited the daemon's protection
}

// Unconfine lifts the limit on memory for a program that the child starts.
func Unconfine() {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_DATA, &limit) == nil {
		limit.Cur = limit.Max
		_ = syscall.Setrlimit(syscall.RLIMIT_DATA, &limit)
	}
}
