package sandbox

import (
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// A file is what a path leads to.
type file struct {
	unix.Stat_t
	fs   unix.Statfs_t
	path string // without links
}

// find opens nothing for real, so it wakes no device and breaks no lease. It returns nil if there is no such file.
func find(path string, flags int) *file {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC|flags, 0)
	if err != nil {
		return nil
	}
	defer unix.Close(fd)
	f := &file{}
	if f.path, err = os.Readlink(pathOf(fd)); err != nil || unix.Fstat(fd, &f.Stat_t) != nil || unix.Fstatfs(fd, &f.fs) != nil {
		return nil
	}
	return f
}

func (f *file) is(kind uint32) bool { return f.Mode&unix.S_IFMT == kind }
func (f *file) readOnly() bool      { return f.fs.Flags&unix.ST_RDONLY != 0 }

// parentOf finds the directory in which a new name would be made. It leaves "..", which may follow a link, to the kernel.
func parentOf(path string) *file {
	dir, _ := filepath.Split(strings.TrimRight(path, "/"))
	return find(dir, unix.O_DIRECTORY)
}

// answer lets a write succeed without an effect on the machine. A call that proceeds meets a stand-in, or a read-only mount.
func (s *scratch) answer(r *request) response {
	path := r.target(r.dir, r.path)
	if path == "" {
		return proceed
	}
	switch r.intent {
	case opens, asks:
		return s.open(r, path)
	case makes, makesDir, binds:
		if f := find(path, unix.O_NOFOLLOW); f == nil {
			return s.prepare(parentOf(path), s.coverDirectory)
		} else if r.intent == makesDir && f.is(unix.S_IFDIR) && s.wouldCover(f) {
			_ = s.coverDirectory(f) // "mkdir -p" enters it next. If it then writes in vain, that is noted
		}
	case alters:
		for _, f := range []*file{find(path, 0), find(path, unix.O_NOFOLLOW)} {
			if f != nil && !s.has(f) {
				return pretend
			}
		}
	case removes:
		if s.stays(path) {
			return pretend
		}
	case renames:
		return s.rename(r, path)
	case enters: // a process that is in a directory does not see a stand-in that comes later
		if f := find(path, unix.O_DIRECTORY); f != nil && f.Mode&unix.S_ISVTX != 0 && s.wouldCover(f) {
			_ = s.coverDirectory(f) // it may not want to write at all
		}
	case measures:
		if len(s.covered) == 0 {
			break
		}
		if f := find(path, 0); f != nil && s.has(f) && s.covered[f.Ino] != nil && r.give(&s.covered[f.Ino].fs) == nil {
			return pretend
		}
	}
	return proceed
}

func (s *scratch) open(r *request, path string) response {
	f, asks := find(path, 0), r.intent == asks
	switch {
	case f == nil && !asks && r.flags()&unix.O_CREAT != 0:
		if to, err := os.Readlink(path); err == nil && filepath.IsAbs(to) { // a link to what is yet to be made
			path = to
		}
		return s.prepare(parentOf(path), s.coverDirectory)
	case f == nil, !asks && r.flags()&(unix.O_ACCMODE|unix.O_TRUNC) == unix.O_RDONLY:
	case f.is(unix.S_IFDIR):
		return s.prepare(f, s.coverDirectory)
	case f.is(unix.S_IFREG):
		unread := !asks && (r.flags()&unix.O_ACCMODE == unix.O_WRONLY || r.flags()&unix.O_TRUNC != 0)
		return s.prepare(f, func(f *file) error { return s.coverFile(f, unread) })
	case !asks && (f.is(unix.S_IFBLK) || f.is(unix.S_IFCHR) && !s.devices && !harmless(f)): // a read-only mount does not protect them
		s.hindered.Store(true)
		return refuse
	}
	return proceed
}

// harmless reports whether a device is a terminal, or one of null, zero, full, random and urandom.
func harmless(f *file) bool {
	const memory, terminal, firstPty, lastPty = 1, 5, 136, 143
	major, minor := unix.Major(f.Rdev), unix.Minor(f.Rdev)
	return major == memory && (minor == 3 || minor == 5 || minor >= 7 && minor <= 9) || major == terminal || major >= firstPty && major <= lastPty
}

func (s *scratch) rename(r *request, from string) response {
	dir := none
	if r.dir != none {
		dir = r.more - 1
	}
	to := r.target(dir, r.more)
	if s.stays(from) || s.stays(to) && find(from, unix.O_NOFOLLOW) != nil {
		return pretend
	}
	return s.prepare(parentOf(to), s.coverDirectory)
}

// stays reports whether a name is one of the machine's, which cannot go.
func (s *scratch) stays(path string) bool {
	f := find(path, unix.O_NOFOLLOW)
	return f != nil && (!s.has(f) || s.covered[f.Ino] != nil)
}

// prepare gives a file that is about to be written a stand-in.
func (s *scratch) prepare(f *file, cover func(*file) error) response {
	switch {
	case f == nil || s.has(f):
	case !f.readOnly(): // the path leaves the view, as /proc/1/root does
		return refuse
	case s.wouldCover(f):
		if cover(f) != nil {
			s.hindered.Store(true)
		}
	}
	return proceed
}
