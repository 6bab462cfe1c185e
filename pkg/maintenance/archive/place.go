package archive

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// A place is where a store keeps its files. Names are relative and slash-separated.
type place interface {
	// create creates a file. It fails if the file exists.
	create(name string) (file, error)
	// open reads from the disk, bypassing this machine's cache where possible.
	open(name string) (io.ReadCloser, error)
	// read returns the content of a small file.
	read(name string) ([]byte, error)
	// write atomically replaces a small file.
	write(name string, data []byte) error
	mkdir(name string) error // creates parents too; fails if the directory exists
	stat(name string) (fs.FileInfo, error)
	list(dir string) ([]fs.FileInfo, error)
	rename(from, to string) error
	removeAll(name string) error
	// sync makes the names in a directory survive a crash.
	sync(dir string) error
	// now returns the current time by the clock that stamps the files in a directory.
	now(dir string) (time.Time, error)
	// free returns the free space in bytes.
	free() (int64, error)
	// lock marks an image as in use until unlock is called. If exclusive is set and the image is already in use, used
	// is true.
	lock(name string, exclusive bool) (unlock func(), used bool)
	// path returns the file's path for local programs, or "" if the file is remote.
	path(name string) string
	close() error
	String() string
}

// A file is written once, from the beginning.
type file interface {
	io.Writer
	Sync() error
	Close() error
}

// A directory is a place on this machine, or on a share that is mounted here.
type directory string

func (d directory) String() string { return string(d) }
func (d directory) path(name string) string {
	return filepath.Join(string(d), filepath.FromSlash(name))
}

func (d directory) close() error { return nil }

func (d directory) create(name string) (file, error) {
	f, err := os.OpenFile(d.path(name), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	return steady(f), nil
}

func (d directory) open(name string) (io.ReadCloser, error) { return openUncached(d.path(name)) }
func (d directory) read(name string) ([]byte, error)        { return os.ReadFile(d.path(name)) }

func (d directory) write(name string, data []byte) error {
	return durable.Write(d.path(name), data, 0o600)
}

func (d directory) mkdir(name string) error {
	if err := os.MkdirAll(filepath.Dir(d.path(name)), 0o700); err != nil {
		return err
	}
	return os.Mkdir(d.path(name), 0o700)
}

func (d directory) list(dir string) ([]fs.FileInfo, error) {
	entries, err := os.ReadDir(d.path(dir))
	if err != nil {
		return nil, err
	}
	infos := make([]fs.FileInfo, 0, len(entries))
	for _, e := range entries {
		if info, err := e.Info(); err == nil { // otherwise it has been removed meanwhile
			infos = append(infos, info)
		}
	}
	return infos, nil
}

func (d directory) stat(name string) (fs.FileInfo, error) { return os.Stat(d.path(name)) }

func (d directory) rename(from, to string) error { return os.Rename(d.path(from), d.path(to)) }
func (d directory) removeAll(name string) error  { return os.RemoveAll(d.path(name)) }
func (d directory) sync(dir string) error        { return durable.SyncDir(d.path(dir)) }
func (d directory) free() (int64, error)         { return freeBytes(string(d)) }

func (d directory) now(dir string) (time.Time, error) {
	f, err := os.CreateTemp(d.path(dir), ".now-*")
	if err != nil {
		return time.Time{}, err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return time.Time{}, err
	}
	return info.ModTime(), nil
}

func (d directory) lock(name string, exclusive bool) (unlock func(), used bool) {
	return lockFile(d.path(name), exclusive)
}

// SameFileSystem reports whether two paths are on the same file system. For a path that does not exist yet, it uses the
// directory that the path will be created in. A store must not share a file system with the daemon's state directory,
// because the replicated log stops when that is full.
func SameFileSystem(a, b string) (bool, error) {
	first, err := device(a)
	if err != nil {
		return false, err
	}
	second, err := device(b)
	return first == second, err
}

func device(path string) (uint64, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return 0, err
	}
	for {
		info, err := os.Stat(path)
		if err == nil {
			return deviceOf(info), nil
		}
		if !os.IsNotExist(err) || path == "/" {
			return 0, err
		}
		path = filepath.Dir(strings.TrimSuffix(path, "/"))
	}
}
