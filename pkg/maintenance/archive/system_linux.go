package archive

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/listing"
	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
)

// enlarge increases a pipe's capacity, so that both sides wake up less often.
func enlarge(pipe *os.File) {
	unix.FcntlInt(pipe.Fd(), unix.F_SETPIPE_SZ, 1<<20) //nolint:errcheck // the size is a wish
}

func deviceOf(info fs.FileInfo) uint64 { return info.Sys().(*syscall.Stat_t).Dev }

func freeBytes(dir string) (int64, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return 0, &fs.PathError{Op: "statfs", Path: dir, Err: err}
	}
	return int64(s.Bavail) * s.Bsize, nil
}

func lockFile(path string, exclusive bool) (unlock func(), used bool) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return func() {}, false // a read-only share cannot be locked, and nothing is deleted there
	}
	how := unix.LOCK_SH
	if exclusive {
		how = unix.LOCK_EX
	}
	err = unix.Flock(int(f.Fd()), how|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		f.Close()
		return func() {}, true
	}
	return func() { f.Close() }, false // some shares have no locks
}

// An uncached file is read without the page cache. Over NFS, this machine would otherwise read back only its own cached
// writes.
type uncached struct {
	f     ondisk.DirectFile
	buf   []byte
	rest  []byte
	plain bool // the file system does not support direct reads
}

func openUncached(path string) (io.ReadCloser, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) //nolint:errcheck // advice
	if direct, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECT, 0); err == nil {
		f.Close()
		f = direct
	}
	return &uncached{f: ondisk.DirectFile{File: f}, buf: make([]byte, 1<<20)}, nil
}

func (u *uncached) Read(p []byte) (int, error) {
	if len(u.rest) == 0 {
		n, err := u.f.Read(u.buf)
		if errors.Is(err, unix.EINVAL) && !u.plain {
			u.plain = true
			if err = setPlain(u.f.File); err == nil {
				n, err = u.f.Read(u.buf)
			}
		}
		if n <= 0 {
			return 0, err
		}
		u.rest = u.buf[:n]
	}
	n := copy(p, u.rest)
	u.rest = u.rest[n:]
	return n, nil
}

func setPlain(f *os.File) error {
	flags, err := unix.FcntlInt(f.Fd(), unix.F_GETFL, 0)
	if err != nil {
		return err
	}
	_, err = unix.FcntlInt(f.Fd(), unix.F_SETFL, flags&^unix.O_DIRECT)
	return err
}

func (u *uncached) Close() error { return u.f.Close() }

// nextData returns the next range of a file that is not a hole.
func nextData(f *os.File, at, size int64) (from, to int64) {
	from, err := unix.Seek(int(f.Fd()), at, unix.SEEK_DATA)
	if errors.Is(err, unix.ENXIO) {
		return size, size // only a hole is left
	}
	if err != nil {
		return at, size
	}
	if to, err = unix.Seek(int(f.Fd()), from, unix.SEEK_HOLE); err != nil {
		to = size
	}
	return from, min(to, size)
}

// attributesOf returns the extended attributes of a file in the format of a list. A security label is included only if
// the list has one, because the system labels every new file.
func attributesOf(name string, label bool) (text string, known bool, err error) {
	buf := make([]byte, 64<<10)
	n, err := unix.Llistxattr(name, buf)
	if errors.Is(err, unix.ENOTSUP) || n == 0 && err == nil {
		return "", true, nil
	}
	if err != nil {
		return "", true, err
	}
	values := map[string][]byte{}
	for attribute := range strings.SplitSeq(strings.TrimSuffix(string(buf[:n]), "\x00"), "\x00") {
		if attribute == "security.selinux" && !label {
			continue
		}
		value := make([]byte, 64<<10)
		n, err := unix.Lgetxattr(name, attribute, value)
		if err != nil {
			return "", true, err
		}
		values[attribute] = value[:n]
	}
	return listing.AttributeText(values), true, nil
}
