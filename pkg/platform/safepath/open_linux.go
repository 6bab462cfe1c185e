package safepath

import (
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// searchOnly opens a directory on the way to another file. It needs no right to read, which root may lack on NFS.
const searchOnly = unix.O_PATH

// Pin returns a name under which another program of root reaches what is at the path now, whatever is renamed later.
// The name is valid until release is called. The path must not contain symbolic links.
func Pin(path string) (name string, release func(), err error) {
	self, err := os.Readlink("/proc/self")
	if err != nil {
		return "", nil, err
	}
	f, err := Open(path, unix.O_PATH)
	if err != nil {
		return "", nil, err
	}
	name, release = fmt.Sprintf("/proc/%s/fd/%d", self, f.Fd()), func() { _ = f.Close() }
	info, err := f.Stat()
	if err == nil && info.Mode()&fs.ModeSymlink != 0 { // O_PATH opens the link itself
		err = fmt.Errorf("%s has become a symbolic link", path)
	}
	if err != nil {
		release()
		return "", nil, err
	}
	if info.IsDir() {
		name += "/." // for system calls that do not follow a link at the end
	}
	return name, release, nil
}

// Stat describes what is at a path, and follows no link that another user has put there.
func Stat(path string) (fs.FileInfo, error) {
	if IsFixed(path) { // a descriptor would keep the file system busy for a moment
		return os.Stat(path)
	}
	name, release, err := Pin(path)
	if err != nil {
		return nil, err
	}
	defer release()
	return os.Stat(name)
}
