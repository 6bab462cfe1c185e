package target

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// Links, devices and FIFOs cannot be opened, so their owner and mode are set by name. That is safe only where no other
// user can replace them, so each is created in a private directory and moved out when it is ready.

// inside is the name of the file in a private directory.
const inside = "new"

// private creates a private directory for a file. remove deletes it along with any leftovers.
func private(in *dir, name string) (d *dir, remove func(), err error) {
	temp := temporary(name)
	if err := in.root.Mkdir(temp, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, nil, cause(err)
	}
	if d, err = in.child(temp); err != nil {
		return nil, nil, cause(err)
	}
	remove = func() {
		_ = d.root.Remove(inside) // it was moved out if all went well
		d.close()
		_ = in.root.Remove(temp) // the next restore tries again
	}
	if info, err := d.file.Stat(); err != nil || !ours(info) || info.Mode()&0o077 != 0 {
		remove()
		return nil, nil, errors.New("no private directory can be made beside it")
	}
	_ = d.root.Remove(inside) // left over from a killed restore
	return d, remove, nil
}

// special restores a file by calling create in a private directory.
func (t *Tree) special(name string, m Meta, link bool, create func(in *dir) error) error {
	path := t.path(name)
	to, base, err := t.parent(path)
	if err != nil {
		return err
	}
	d, remove, err := private(to, base)
	if err != nil {
		return err
	}
	defer remove()
	if err := errors.Join(dropACL(d.file, defaultACL), create(d)); err != nil {
		return cause(err)
	}
	t.apply(byName{d, link}, path, m, false)
	t.setTime(d, inside, path, m.Modified)
	return t.move(d, inside, to, base)
}

// Symlink restores a symbolic link. No later file is written through it.
func (t *Tree) Symlink(name, to string, m Meta) error {
	return t.special(name, m, true, func(in *dir) error {
		if err := in.root.Symlink(to, inside); err != nil {
			return err
		}
		info, err := in.root.Lstat(inside)
		if err == nil {
			t.restored = append(t.restored, statOf(info).Ino)
		}
		return err
	})
}

// Node restores a device or a FIFO. kind is unix.S_IFCHR, S_IFBLK or S_IFIFO.
func (t *Tree) Node(name string, kind, major, minor uint32, m Meta) error {
	return t.special(name, m, false, func(in *dir) error {
		return unix.Mknodat(in.fd(), inside, kind|0o600, int(unix.Mkdev(major, minor)))
	})
}

// Link creates a hard link to a restored file, which must belong to owner.
func (t *Tree) Link(name, first string, owner int) error {
	to, base, err := t.parent(t.path(name))
	if err != nil {
		return err
	}
	path := t.path(first)
	if len(path) == len(t.to) {
		return errors.New("it is a hard link to a directory")
	}
	w := walker{top: t.at.top, restored: &t.restored}
	defer w.back(0)
	if err := w.walk(path[:len(path)-1]); err != nil {
		return err
	}
	from, old := w.here(), path[len(path)-1]
	d, remove, err := private(from, base)
	if err != nil {
		return err
	}
	defer remove()
	if err := from.root.Link(old, temporary(base)+"/"+inside); err != nil {
		return fmt.Errorf("link to %s: %w", shown(path), cause(err))
	}
	// The owner of the first name's directory could have substituted their own file.
	info, err := d.root.Lstat(inside)
	if err != nil || int(statOf(info).Uid) != owner && int(statOf(info).Uid) != os.Geteuid() {
		return fmt.Errorf("%s was replaced during the restore", shown(path))
	}
	if err = t.move(d, inside, to, base); errors.Is(err, unix.EXDEV) {
		return fmt.Errorf("it is a hard link to %s, which is on another file system now", shown(path))
	}
	return err
}
