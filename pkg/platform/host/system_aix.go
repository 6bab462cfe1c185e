package host

import (
	"syscall"
	"unsafe"
)

// This file has the AIX calls that are missing from both package syscall and golang.org/x/sys. It has been compiled but
// not run on AIX.

func native() System { return &aixSystem{} }

//go:cgo_import_dynamic libc_waitid waitid "libc.a/shr_64.o"
//go:cgo_import_dynamic libc_getpeereid getpeereid "libc.a/shr_64.o"
//go:linkname libc_waitid libc_waitid
//go:linkname libc_getpeereid libc_getpeereid

var libc_waitid, libc_getpeereid uintptr

// syscall6 is implemented in the runtime.
func syscall6(trap, nargs, a1, a2, a3, a4, a5, a6 uintptr) (r1, r2 uintptr, err syscall.Errno)

// Of <sys/wait.h>, as the libc crate of Rust has them for AIX.
const (
	pPID    = 1
	wExited = 0x04
	wNoWait = 0x10
)

// awaitExit waits for the process without reaping it. waitid is part of POSIX, for which AIX is certified.
func awaitExit(pid int) error {
	var info [256]byte // a siginfo_t is smaller
	for {
		r, _, errno := syscall6(uintptr(unsafe.Pointer(&libc_waitid)), 4, pPID, uintptr(pid), uintptr(unsafe.Pointer(&info[0])), wExited|wNoWait, 0, 0)
		switch {
		case r == 0:
			return nil
		case errno != syscall.EINTR:
			return errno
		}
	}
}

// peerIDs returns the effective user and group that the peer had when it connected.
func peerIDs(fd int) (uid, gid int, err error) {
	var u, g uint32
	r, _, errno := syscall6(uintptr(unsafe.Pointer(&libc_getpeereid)), 3, uintptr(fd), uintptr(unsafe.Pointer(&u)), uintptr(unsafe.Pointer(&g)), 0, 0, 0)
	if r != 0 {
		return 0, 0, errno
	}
	return int(u), int(g), nil
}
