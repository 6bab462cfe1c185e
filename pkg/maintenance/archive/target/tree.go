package target

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Meta holds everything about a file except its content.
type Meta struct {
	UID, GID   int
	Mode       uint32 // permissions, with the set-user-ID, set-group-ID and sticky bits
	Modified   time.Time
	Attributes map[string][]byte // including ACLs
}

// A Tree is a directory into which files are restored. Names are relative to it, and have no "..".
type Tree struct {
	// Overwrite allows existing files to be replaced.
	Overwrite bool
	// Parent returns the metadata for a missing directory above a file.
	Parent func(name string) Meta
	// Warn is called when a file loses something, such as an attribute that the file system cannot store.
	Warn func(text string)

	to       []string
	at       walker
	restored []uint64
}

// Open prepares a restore into an absolute path, and changes nothing.
func Open(to string) (*Tree, error) {
	root, err := os.OpenRoot("/")
	if err != nil {
		return nil, err
	}
	t := &Tree{to: split(to)}
	t.at.restored = &t.restored
	if t.at.top, err = openDir(root, nil); err != nil {
		return nil, err
	}
	return t, nil
}

// Close closes the directories.
func (t *Tree) Close() {
	t.at.back(0)
	t.at.top.close()
}

func (t *Tree) path(name string) []string { return slices.Concat(t.to, split(name)) }

// Shown returns the path of a file for use in a message.
func (t *Tree) Shown(name string) string { return shown(t.path(name)) }

// Inspect reports whether the tree is missing or empty. It refuses a directory that another user has created in a
// world-writable place such as /tmp, because that user could read and change the restored files. owner is a user who
// may own it anyway.
func (t *Tree) Inspect(owner int) (empty bool, err error) {
	for n := range t.to {
		if err := t.at.walk(t.to[:n+1]); errors.Is(err, fs.ErrNotExist) {
			return true, nil
		} else if err != nil {
			return false, err
		}
		d := t.at.here()
		if d.up == nil {
			continue
		}
		info, err := d.file.Stat()
		around, failed := d.up.file.Stat()
		if err := errors.Join(err, failed); err != nil {
			return false, err
		}
		if uid := int(statOf(info).Uid); !ours(info) && uid != owner && around.Mode()&0o002 != 0 {
			return false, fmt.Errorf("%s belongs to user %d, and any user could have made it", shown(t.to[:n+1]), uid)
		}
	}
	f, err := t.at.here().root.Open(".")
	if err != nil {
		return false, err
	}
	defer f.Close()
	names, _ := f.Readdirnames(1) // an empty directory returns EOF
	return len(names) == 0, nil
}

// Private reports whether only its owner can enter the tree.
func (t *Tree) Private() bool {
	if len(t.to) == 0 || len(t.at.steps) < len(t.to) {
		return false
	}
	info, err := t.at.steps[len(t.to)-1].dir.file.Stat()
	return err == nil && info.Mode()&0o077 == 0
}

// A Place describes the current state of a file's destination.
type Place struct {
	Taken  bool   // the file would replace an existing one
	Frees  int64  // bytes freed by replacing it
	Device uint64 // the file system
}

// Look inspects the destination of a file or directory, and changes nothing.
func (t *Tree) Look(name string, directory bool) (Place, error) {
	path := t.path(name)
	above := path
	if !directory {
		above = path[:max(0, len(path)-1)]
	}
	var p Place
	switch err := t.at.walk(above); {
	case errors.Is(err, errNoDirectory) && (directory && len(t.at.steps) == len(path)-1 || t.Overwrite):
		p.Taken = true
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, unix.ENAMETOOLONG): // the restore reports the latter and continues
	case err != nil:
		return p, err
	case !directory && len(path) > 0:
		if info, err := t.at.here().root.Lstat(path[len(path)-1]); err == nil {
			if p.Taken = true; info.Mode().IsRegular() && statOf(info).Nlink == 1 {
				p.Frees = min(info.Size(), statOf(info).Blocks*512)
			}
		}
	}
	var s unix.Stat_t
	err := unix.Fstat(t.at.here().fd(), &s)
	p.Device = s.Dev
	return p, err
}

// Room returns the free bytes in the file system of the last Look, and a directory in it.
func (t *Tree) Room() (free int64, where string, err error) {
	var s unix.Statfs_t
	err = unix.Fstatfs(t.at.here().fd(), &s)
	path := make([]string, len(t.at.steps))
	for i := range path {
		path[i] = t.at.steps[i].name
	}
	if s.Blocks == 0 { // ramfs, and some user-space file systems
		return 0, "", errors.Join(err, errors.ErrUnsupported)
	}
	blocks := s.Bavail
	if os.Geteuid() == 0 {
		blocks = s.Bfree
	}
	return int64(blocks) * int64(s.Bsize), shown(path), err //nolint:unconvert // the type differs on AIX
}

// reach opens a directory, creating any missing ones along the path.
func (t *Tree) reach(path []string) (*dir, error) {
	for {
		err := t.at.walk(path)
		if !errors.Is(err, fs.ErrNotExist) {
			return t.at.here(), err
		}
		missing := path[:len(t.at.steps)+1]
		if err := t.mkdir(missing); err != nil {
			return nil, err
		}
		if len(missing) > len(t.to) {
			t.own(t.at.here(), missing, t.Parent(strings.Join(missing[len(t.to):], "/")))
		}
	}
}

// mkdir creates the last directory of a path, whose parent is open, and enters it.
func (t *Tree) mkdir(path []string) error {
	if err := t.at.here().root.Mkdir(path[len(path)-1], 0o700); err != nil {
		return fmt.Errorf("%s: %w", shown(path), cause(err))
	}
	return t.at.walk(path)
}

// own sets a directory's owner immediately, so that an interrupted restore leaves no root-owned directory behind.
func (t *Tree) own(d *dir, path []string, m Meta) {
	if os.Geteuid() != 0 {
		m.Mode |= 0o700 // until Finish
	}
	t.apply(byDescriptor{d.file}, path, m, true)
}

// Directory restores a directory. One that exists keeps its owner and mode, unless Overwrite is set. If changed is true, call
// Finish when all files in it are restored.
func (t *Tree) Directory(name string, m Meta) (changed bool, err error) {
	path := t.path(name)
	above, err := t.reach(path[:max(0, len(path)-1)])
	if err != nil {
		return false, err
	}
	err = t.at.walk(path)
	if errors.Is(err, errNoDirectory) && t.Overwrite {
		if err = unix.Unlinkat(above.fd(), path[len(path)-1], 0); err == nil {
			err = fs.ErrNotExist
		}
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = t.mkdir(path)
	case err == nil && (!t.Overwrite || len(path) > len(t.to) && t.at.steps[len(path)-1].links > 0):
		return false, nil
	}
	if err != nil {
		return false, err
	}
	t.own(t.at.here(), path, m)
	return true, nil
}

// Finish sets the time of a directory, which changed with each new file in it.
func (t *Tree) Finish(name string, m Meta) error {
	path := t.path(name)
	if err := t.at.walk(path); err != nil {
		return err
	}
	t.setTime(t.at.here(), ".", path, m.Modified)
	if os.Geteuid() != 0 {
		return unix.Fchmod(t.at.here().fd(), m.Mode)
	}
	return nil
}

// temporary returns the name under which a file is written. The name is deterministic, so that the next restore removes
// the leftovers of a killed one.
func temporary(name string) string {
	sum := sha256.Sum256([]byte(name))
	return fmt.Sprintf(".holdfast-restore-%x", sum[:8])
}

// parent opens the directory of a file, and returns the file's name in it.
func (t *Tree) parent(path []string) (*dir, string, error) {
	if len(path) == len(t.to) {
		return nil, "", errors.New("it has no name")
	}
	d, err := t.reach(path[:len(path)-1])
	return d, path[len(path)-1], err
}

// A File is a file being written. Commit or Discard it before using the tree for anything else.
type File struct {
	*os.File
	tree       *Tree
	path       []string
	dir        *dir
	name, temp string
}

// Create starts writing a regular file.
func (t *Tree) Create(name string) (*File, error) {
	f := &File{tree: t, path: t.path(name)}
	var err error
	if f.dir, f.name, err = t.parent(f.path); err != nil {
		return nil, err
	}
	f.temp = temporary(f.name)
	const flags = unix.O_WRONLY | unix.O_CREAT | unix.O_EXCL | unix.O_NOFOLLOW | unix.O_CLOEXEC
	fd, err := unix.Openat(f.dir.fd(), f.temp, flags, 0o600)
	if errors.Is(err, unix.EEXIST) && f.dir.root.Remove(f.temp) == nil {
		fd, err = unix.Openat(f.dir.fd(), f.temp, flags, 0o600)
	}
	if err != nil {
		return nil, err
	}
	f.File = os.NewFile(uintptr(fd), f.name)
	return f, nil
}

// Discard removes the file, and leaves the old one as it is.
func (f *File) Discard() {
	f.Close()
	_ = f.dir.root.Remove(f.temp) // the next restore tries again
}

// Commit gives the file its final name.
func (f *File) Commit(m Meta) error {
	f.tree.apply(byDescriptor{f.File}, f.path, m, false)
	written, err := f.Stat()
	if _, missing := f.dir.root.Lstat(f.name); missing == nil && err == nil {
		err = f.Sync() // a crash must not leave an empty file in place of the old one
	}
	if err = errors.Join(err, f.Close()); err == nil {
		if named, gone := f.dir.root.Lstat(f.temp); gone != nil || !os.SameFile(written, named) {
			return errors.New("it was replaced during the restore")
		}
		f.tree.setTime(f.dir, f.temp, f.path, m.Modified)
		err = f.tree.move(f.dir, f.temp, f.dir, f.name)
	}
	if err != nil {
		f.Discard()
	}
	return cause(err)
}

// move gives a file its final name.
func (t *Tree) move(from *dir, temp string, to *dir, name string) error {
	if !t.Overwrite {
		return renameNew(from, temp, to, name)
	}
	err := unix.Renameat(from.fd(), temp, to.fd(), name)
	if errors.Is(err, unix.EISDIR) {
		if unix.Unlinkat(to.fd(), name, unix.AT_REMOVEDIR) != nil {
			return errors.New("a directory with this name is in the way")
		}
		err = unix.Renameat(from.fd(), temp, to.fd(), name)
	}
	return err
}

// renameIfFree is renameNew for systems that cannot do it atomically.
func renameIfFree(from *dir, temp string, to *dir, name string) error {
	if _, err := to.root.Lstat(name); err == nil {
		return unix.EEXIST
	}
	return unix.Renameat(from.fd(), temp, to.fd(), name)
}

func (t *Tree) setTime(d *dir, name string, path []string, modified time.Time) {
	times := []unix.Timespec{unix.NsecToTimespec(time.Now().UnixNano()), {}}
	var err error
	if times[1], err = unix.TimeToTimespec(modified); err == nil {
		err = unix.UtimesNanoAt(d.fd(), name, times, unix.AT_SYMLINK_NOFOLLOW)
	}
	if err != nil {
		t.Warn(fmt.Sprintf("%s: its time was not restored: %v", shown(path), err))
	}
}
