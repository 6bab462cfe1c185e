package repository

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// oDirect is O_DIRECT from <fcntl.h>. This code has been compiled but never run.
const oDirect = 0x8000000

// openDirect opens a file for direct and synchronous access. It has been compiled but never run.
func openDirect(path string, writable, _ bool) (*os.File, error) {
	info, err := os.Lstat(path)
	if err != nil {
		return nil, err
	}
	if info.Mode()&os.ModeSymlink != 0 {
		return nil, errors.New("it is a symbolic link; use the path of the device or file itself")
	}
	if !info.Mode().IsRegular() { // to open a device could reserve it
		return nil, errOtherDevice
	}
	flags := os.O_RDONLY
	if writable {
		flags = os.O_RDWR
	}
	f, err := os.OpenFile(path, flags|syscall.O_DSYNC|oDirect, 0)
	if err != nil {
		return nil, err
	}
	if now, err := f.Stat(); err != nil || !os.SameFile(info, now) {
		f.Close()
		return nil, errors.New("it changed while it was opened")
	}
	return f, nil
}

// onNetwork reports whether a server may restrict this node's root access to the file. On AIX every file is assumed to
// be like that, since the usual volume is a disk.
func onNetwork(*os.File) bool { return true }

// machineLock locks a local file until the process exits or closes the file. It has been compiled but never run.
func machineLock(f *os.File) error {
	l := syscall.Flock_t{Type: syscall.F_WRLCK, Whence: 0}
	err := syscall.FcntlFlock(f.Fd(), syscall.F_SETLK, &l)
	if errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.EACCES) {
		return fmt.Errorf("%w (%s is locked)", ErrLocked, f.Name())
	}
	return err
}
