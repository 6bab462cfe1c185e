package sandbox

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

const (
	// scratchPoint is a directory that each kernel has, and that hides nothing of an application.
	scratchPoint   = "/proc/driver"
	scratchOptions = "size=128m,nr_inodes=50000,mode=700"
	// A larger file is not copied, and a directory with more names gets no stand-in.
	maxCopied, maxNames = 4 << 20, 10_000
)

var errNoStandIn = errors.New("it can have no stand-in")

// scratch is memory that ends with the view. It has the stand-ins for the files and directories that a program writes.
// Only one goroutine makes them.
type scratch struct {
	machine  []mtab.Mount // as they were before they became read-only
	devices  bool         // all character devices may be written
	hindered atomic.Bool

	root    *file            // nil until the first write
	covered map[uint64]*file // by the inode of its stand-in
	made    int
}

func (s *scratch) has(f *file) bool { return s.root != nil && f.Dev == s.root.Dev }

// wouldCover is false for the kernel's own files, and for those that cannot be written on the machine either.
func (s *scratch) wouldCover(f *file) bool {
	var on mtab.Mount
	for _, m := range s.machine {
		if mtab.Below(f.path, m.Point) && len(m.Point) >= len(on.Point) {
			on = m
		}
	}
	return f.readOnly() && !mtab.Below(f.path, "/proc") && !mtab.Below(f.path, "/sys") && !mtab.HasOption(on.Options+","+on.SuperOptions, "ro")
}

// cover mounts a stand-in with the same owner and rights over a file. fill makes it.
func (s *scratch) cover(f *file, fill func(standIn string) error) error {
	if now := find(f.path, unix.O_NOFOLLOW); f.path == "/" || now == nil || now.Dev != f.Dev || now.Ino != f.Ino {
		return errNoStandIn // the process reaches it by a way that a new mount would not change
	}
	if s.root == nil {
		if err := unix.Mount("scratch", scratchPoint, "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, scratchOptions); err != nil {
			return err
		}
		s.root, s.covered = find(scratchPoint, 0), map[uint64]*file{}
	}
	s.made++
	standIn := fmt.Sprint(scratchPoint, "/", s.made)
	if err := fill(standIn); err != nil {
		return err
	}
	if err := errors.Join(unix.Chown(standIn, int(f.Uid), int(f.Gid)), unix.Chmod(standIn, f.Mode&0o7777),
		unix.UtimesNano(standIn, []unix.Timespec{f.Atim, f.Mtim})); err != nil {
		return err
	}
	const accessList = "system.posix_acl_access"
	list := make([]byte, 64<<10)
	if n, err := unix.Getxattr(f.path, accessList, list); err == nil {
		if err := unix.Setxattr(standIn, accessList, list[:n], 0); err != nil {
			return err
		}
	}
	made := find(standIn, 0)
	if made == nil {
		return errNoStandIn
	}
	s.covered[made.Ino] = f
	return unix.Mount(standIn, f.path, "", unix.MS_BIND|unix.MS_REC, "")
}

// coverFile makes a copy. A large file, such as a log, gets an empty stand-in if the program does not open it to read.
func (s *scratch) coverFile(f *file, unread bool) error {
	if f.Size > maxCopied && !unread {
		return errNoStandIn
	}
	return s.cover(f, func(standIn string) error {
		if f.Size <= maxCopied {
			if err := copyFile(f.path, standIn); err == nil || !unread {
				return err
			}
		}
		return os.WriteFile(standIn, nil, 0o600)
	})
}

// copyFile leaves half of the scratch memory to the program, however many logs that opens.
func copyFile(from, to string) error {
	var room unix.Statfs_t
	if unix.Statfs(scratchPoint, &room) != nil || room.Bfree < room.Blocks/2 {
		return errNoStandIn
	}
	source, err := os.OpenFile(from, os.O_RDONLY|unix.O_NONBLOCK|unix.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer source.Close()
	text, err := io.ReadAll(io.LimitReader(source, 2*maxCopied))
	if err != nil {
		return err
	}
	return os.WriteFile(to, text, 0o600)
}

// coverDirectory makes one that takes new names. Each old name leads to the real file, read-only, so sockets still work.
func (s *scratch) coverDirectory(f *file) error {
	return s.cover(f, func(standIn string) error {
		dir, err := os.OpenFile(f.path, os.O_RDONLY|unix.O_DIRECTORY, 0)
		if err != nil {
			return err
		}
		defer dir.Close()
		names, err := dir.ReadDir(maxNames + 1)
		if err != nil && !errors.Is(err, io.EOF) || len(names) > maxNames {
			return errNoStandIn
		}
		if err := os.Mkdir(standIn, 0o700); err != nil {
			return err
		}
		for _, name := range names {
			to := filepath.Join(standIn, name.Name())
			if err := show(filepath.Join(f.path, name.Name()), to, name.Type()); errors.Is(err, fs.ErrNotExist) {
				_ = os.Remove(to) // it has gone meanwhile
			} else if err != nil {
				return err
			}
		}
		return nil
	})
}

// show makes a file appear under another name.
func show(from, to string, kind fs.FileMode) (err error) {
	switch kind {
	case fs.ModeSymlink:
		target, err := os.Readlink(from)
		if err != nil {
			return err
		}
		return os.Symlink(target, to)
	case fs.ModeDir:
		err = unix.Mkdir(to, 0)
	case fs.ModeSocket: // a listing shows the type of what is covered
		err = unix.Mknod(to, unix.S_IFSOCK, 0)
	case fs.ModeNamedPipe:
		err = unix.Mknod(to, unix.S_IFIFO, 0)
	default:
		err = unix.Mknod(to, unix.S_IFREG, 0)
	}
	if err != nil {
		return err
	}
	return unix.Mount(from, to, "", unix.MS_BIND|unix.MS_REC, "")
}
