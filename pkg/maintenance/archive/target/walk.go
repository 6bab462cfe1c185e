// Package target writes restored files into a directory that other users may change at the same time.
//
// It never passes a path to the kernel. Each directory is opened from its parent, one name at a time, so a link that
// appears meanwhile has no effect, and a path may have any length. A file is written under a temporary name, gets its
// owner, mode and attributes through its descriptor, and then atomically replaces the old one.
package target

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
)

// ErrLink means that a path contains a symbolic link that another user can create or move.
var ErrLink = errors.New("a symbolic link of another user leads out of the directory")

var errNoDirectory = errors.New("it is not a directory")

// maxLinks breaks loops of symbolic links.
const maxLinks = 40

// A dir is an open directory. AIX offers some calls only through os.Root, and others only for a descriptor.
type dir struct {
	root *os.Root
	file *os.File
	up   *dir // nil for /
}

func openDir(root *os.Root, up *dir) (*dir, error) {
	file, err := root.Open(".")
	if err != nil {
		root.Close()
		return nil, err
	}
	return &dir{root, file, up}, nil
}

func (d *dir) fd() int { return int(d.file.Fd()) }

func (d *dir) close() {
	d.file.Close()
	d.root.Close()
}

func statOf(info fs.FileInfo) *syscall.Stat_t { return info.Sys().(*syscall.Stat_t) }

// ours reports whether a file belongs to root or to the user running the restore.
func ours(info fs.FileInfo) bool {
	return statOf(info).Uid == 0 || int(statOf(info).Uid) == os.Geteuid()
}

// child opens a directory that is not a link. os.Root follows links that stay below it, so the name is checked
// afterwards.
func (d *dir) child(name string) (*dir, error) {
	root, err := d.root.OpenRoot(name + "/.") // the dot makes a FIFO fail instead of block
	if err != nil {
		return nil, err
	}
	c, err := openDir(root, d)
	if err != nil {
		return nil, err
	}
	opened, err := c.file.Stat()
	named, gone := d.root.Lstat(name)
	if err != nil || gone != nil || !os.SameFile(opened, named) {
		c.close()
		return nil, errors.New("it was replaced during the restore")
	}
	return c, nil
}

// A step is one component of a path, with the directories that were opened for it. A link may need several.
type step struct {
	name   string
	dir    *dir
	opened []*dir
	links  int
}

func (s *step) close() {
	for _, d := range s.opened {
		d.close()
	}
}

// A walker keeps the directories of the last path open, because an image lists neighbours together.
type walker struct {
	top   *dir
	steps []step
	// restored holds the inodes of the links that this restore has created. An image must not choose where its files
	// go.
	restored *[]uint64
}

func (w *walker) here() *dir {
	if len(w.steps) == 0 {
		return w.top
	}
	return w.steps[len(w.steps)-1].dir
}

// back closes all steps but the first n.
func (w *walker) back(n int) {
	for i := n; i < len(w.steps); i++ {
		w.steps[i].close()
	}
	w.steps = w.steps[:n]
}

// walk opens the directory with the given path. On failure, the walker's here is the last directory that it reached.
func (w *walker) walk(path []string) error {
	n := 0
	for n < len(path) && n < len(w.steps) && w.steps[n].name == path[n] {
		n++
	}
	for w.back(n); n < len(path); n++ {
		s := step{name: path[n]}
		var err error
		if s.dir, err = w.enter(w.here(), s.name, &s); err != nil {
			s.close()
			if s.links > 0 && errors.Is(err, fs.ErrNotExist) {
				err = errNoDirectory // the link exists
			}
			return fmt.Errorf("%s: %w", shown(path[:n+1]), cause(err))
		}
		w.steps = append(w.steps, s)
	}
	return nil
}

func (w *walker) enter(from *dir, name string, s *step) (*dir, error) {
	switch {
	case name == "" || name == "." || name == ".." && from.up == nil:
		return from, nil
	case name == "..":
		return from.up, nil
	}
	info, err := from.root.Lstat(name)
	switch {
	case err != nil:
		return nil, err
	case info.Mode()&fs.ModeSymlink != 0:
		return w.follow(from, name, info, s)
	case !info.IsDir():
		return nil, errNoDirectory
	}
	d, err := from.child(name)
	if err == nil {
		s.opened = append(s.opened, d)
	}
	return d, err
}

// follow follows a system link, such as /var/run. Checking the link's owner is not enough, because anyone who can write
// to a directory can move a root-owned link into it.
func (w *walker) follow(from *dir, name string, link fs.FileInfo, s *step) (*dir, error) {
	around, err := from.file.Stat()
	switch s.links++; {
	case err != nil:
		return nil, err
	case !ours(link):
		return nil, fmt.Errorf("%w: %s belongs to user %d", ErrLink, name, statOf(link).Uid)
	case !ours(around) || around.Mode()&0o022 != 0:
		return nil, fmt.Errorf("%w: other users can replace %s", ErrLink, name)
	case slices.Contains(*w.restored, statOf(link).Ino):
		return nil, errors.New("it is a symbolic link in the image")
	case s.links > maxLinks:
		return nil, syscall.ELOOP
	}
	to, err := from.root.Readlink(name)
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(to, "/") {
		from = w.top
	}
	for part := range strings.SplitSeq(to, "/") {
		if from, err = w.enter(from, part, s); err != nil {
			return nil, err
		}
	}
	return from, nil
}

// cause strips the file name from an error, because it is a temporary name or only the last part of a path.
func cause(err error) error {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno
	}
	return err
}

// shownLength is the maximum length of a path in a message.
const shownLength = 300

func shown(path []string) string {
	text := "/" + strings.Join(path, "/")
	if len(text) > shownLength {
		text = text[:shownLength/2] + "..." + text[len(text)-shownLength/2:]
	}
	return strings.ToValidUTF8(text, "?")
}

func split(path string) []string {
	return slices.DeleteFunc(strings.Split(path, "/"), func(name string) bool { return name == "" || name == "." })
}
