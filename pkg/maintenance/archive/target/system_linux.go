package target

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

func (f byDescriptor) set(attribute string, value []byte) error {
	return unix.Fsetxattr(int(f.Fd()), attribute, value, 0)
}

func (f byName) set(attribute string, value []byte) error {
	return unix.Lsetxattr(f.in.short(inside), attribute, value, 0)
}

// short returns a short path to a file in the directory, however deeply that is nested.
func (d *dir) short(name string) string { return fmt.Sprintf("/proc/self/fd/%d/%s", d.fd(), name) }

func dropACL(f *os.File, attribute string) error {
	err := unix.Fremovexattr(int(f.Fd()), attribute)
	if errors.Is(err, unix.ENODATA) || errors.Is(err, unix.ENOTSUP) {
		return nil
	}
	return err
}

// renameNew fails if the name exists.
func renameNew(from *dir, temp string, to *dir, name string) error {
	err := unix.Renameat2(from.fd(), temp, to.fd(), name, unix.RENAME_NOREPLACE)
	if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOSYS) { // NFS
		return renameIfFree(from, temp, to, name)
	}
	return err
}

// Path returns a path to a file that the kernel accepts even if the real path is too long. It is valid until the next
// call.
func (t *Tree) Path(name string) string {
	path := t.path(name)
	whole := "/" + strings.Join(path, "/")
	if len(whole) < unix.PathMax || t.at.walk(path[:len(path)-1]) != nil {
		return whole
	}
	return t.at.here().short(path[len(path)-1])
}
