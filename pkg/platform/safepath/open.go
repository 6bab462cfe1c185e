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
	parent, err := Open(filepath.Dir(path), searchOnly|unix.O_DIRECTORY)
	if err != nil {
		return nil, err
	}
	defer parent.Close()
	return openIn(parent, path, flags)
}

func openIn(parent *os.File, path string, flags int) (*os.File, error) {
	for {
		fd, err := unix.Openat(int(parent.Fd()), filepath.Base(path), flags|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		if err == nil {
			return os.NewFile(uintptr(fd), path), nil
		}
		if !errors.Is(err, unix.EINTR) {
			return nil, &fs.PathError{Op: "open", Path: path, Err: err}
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
	dir, err := openIn(parent, path, os.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer dir.Close()
	return dir.Chmod(mode)
}
