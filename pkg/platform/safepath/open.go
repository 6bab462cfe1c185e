package safepath

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Open opens an absolute path, and fails if any component is a symbolic link. It does not wait for a named pipe.
func Open(path string, flags int) (*os.File, error) {
	path = filepath.Clean(path)
	if path == filepath.Dir(path) {
		return os.OpenFile(path, flags, 0)
	}
	parent, err := openDirectory(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	defer unix.Close(parent)
	fd, err := openAt(parent, path, flags)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), path), nil
}

// openDirectory makes no os.File of the steps on its way, which would triple their system calls.
func openDirectory(path string) (int, error) {
	if path == filepath.Dir(path) {
		return openAt(unix.AT_FDCWD, path, searchOnly|unix.O_DIRECTORY)
	}
	parent, err := openDirectory(filepath.Dir(path))
	if err != nil {
		return -1, err
	}
	defer unix.Close(parent)
	return openAt(parent, path, searchOnly|unix.O_DIRECTORY)
}

// openAt opens the last component of the path.
func openAt(parent int, path string, flags int) (int, error) {
	for {
		fd, err := unix.Openat(parent, filepath.Base(path), flags|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		if err == nil {
			return fd, nil
		}
		if !errors.Is(err, unix.EINTR) {
			return -1, &fs.PathError{Op: "open", Path: path, Err: err}
		}
	}
}

// OpenRegular resolves a path and opens it for reading, if it is a regular file. Behind a link that Resolve refuses, it
// opens only a file that everybody may read.
func OpenRegular(path string) (*os.File, error) {
	end, refused := Resolve(path)
	check := func(info fs.FileInfo, err error) error {
		switch {
		case err != nil:
			return err
		case !info.Mode().IsRegular():
			return fmt.Errorf("%s is not a regular file", path)
		case info.Mode().Perm()&0o004 == 0:
			return refused
		}
		return nil
	}
	if err := check(os.Lstat(end)); err != nil { // opening a device has effects: a watchdog starts
		return nil, err
	}
	f, err := Open(end, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	if err := check(f.Stat()); err != nil {
		_ = f.Close()
		return nil, err
	}
	return f, nil
}

// MkdirAll creates the missing directories of a path with exactly this mode, whatever the umask. It creates nothing
// behind a symbolic link.
func MkdirAll(path string, mode fs.FileMode) error {
	path = filepath.Clean(path)
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := MkdirAll(filepath.Dir(path), mode); err != nil {
		return err
	}
	parent, err := Open(filepath.Dir(path), searchOnly|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer parent.Close()
	if err := unix.Mkdirat(int(parent.Fd()), filepath.Base(path), uint32(mode)); errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return &fs.PathError{Op: "mkdir", Path: path, Err: err}
	}
	fd, err := openAt(int(parent.Fd()), path, os.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	dir := os.NewFile(uintptr(fd), path)
	defer dir.Close()
	return dir.Chmod(mode)
}
