//go:build amd64 || ppc64 || ppc64le

package host

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// sharing lets the child use this process's memory until its exec. A copy would take milliseconds in a large daemon,
// and afterwards the first write to each page would fault.
const sharing = unix.CLONE_VM | unix.CLONE_VFORK

// A childStack keeps the child off the goroutine's stack, which the garbage collector may read meanwhile. The linker
// checks that functions which cannot grow their stack need less than half of it.
type childStack [4096]byte

// bounds returns the part that the child may use. It is aligned, and leaves room above for the first call's arguments.
func (s *childStack) bounds() (base, size uintptr) {
	return (uintptr(unsafe.Pointer(s)) + 15) &^ 15, unsafe.Sizeof(*s) - 128
}

// clone makes the system call trap, and runs runChild in the new process. The thread sleeps until the child's exec. Unlike
// os/exec, clone tells the runtime that it is in a system call, so nothing waits for it. l must be on the heap, so do not
// mark clone as noescape.
func clone(trap, a1, a2, a3 uintptr, l *launch) syscall.Errno

var _ = runChild // linters do not see the call in the assembly
