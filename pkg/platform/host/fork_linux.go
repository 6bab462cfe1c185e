//go:build !amd64 && !ppc64 && !ppc64le

package host

import "syscall"

// On the processors for which there are no packages, the child gets a copy of the memory, with the stack. That is slower,
// but needs no assembly, and the parent goes on at once.
const sharing = 0

type childStack struct{}

func (*childStack) bounds() (base, size uintptr) { return 0, 0 }

// clone makes the system call trap, and runs runChild in the new process.
//
//go:nosplit
//go:norace
func clone(trap, a1, a2, a3 uintptr, l *launch) syscall.Errno {
	pid, _, errno := syscall.RawSyscall6(trap, a1, a2, a3, 0, 0, 0)
	if errno == 0 && pid == 0 {
		runChild(l)
	}
	return errno
}
