package cspoc

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/fileattr"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// The code in replace*.go puts a file in the place of another in one step, and keeps the former one so that it can be put back.
// It discards only what it has written itself, and sets any other content aside for good.

// MaxKept is the size of the largest file that can be replaced, in bytes.
const MaxKept = 64 << 20

// ErrChanged means that somebody else has changed the file since it was opened.
var ErrChanged = errors.New("it has changed in the meantime")

// A replacement is a path as it was when it was opened. All changes go through its open directory.
type replacement struct {
	fileattr.Attributes
	Path   string
	Exists bool
	Size   int64
	// Changed is when its content or its attributes changed last, in nanoseconds.
	Changed int64

	info fs.FileInfo
	open *os.File
	dir  *os.Root // nil if that is missing too
}

// openReplacement opens a regular file, and refuses a link. A file that is missing is no error.
func openReplacement(path string) (*replacement, error) {
	dir, err := os.OpenRoot(filepath.Dir(path))
	if errors.Is(err, fs.ErrNotExist) {
		return &replacement{Path: path}, nil
	} else if err != nil {
		return nil, err
	}
	defer dir.Close()
	return openIn(dir, path)
}

// openIn is openReplacement for a path whose directory is open.
func openIn(dir *os.Root, path string) (*replacement, error) {
	info, err := dir.Lstat(filepath.Base(path))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	} else if err == nil && info.IsDir() {
		return nil, notRegular(info)
	}
	return openSeen(dir, path, info)
}

func notRegular(info fs.FileInfo) error {
	return fmt.Errorf("it is not a regular file (%s); name each file of a directory, and the target of a link", info.Mode().Type())
}

// openSeen opens the file or directory that Lstat has described. info is nil if there is none.
func openSeen(dir *os.Root, path string, info fs.FileInfo) (f *replacement, err error) {
	if info != nil && !info.Mode().IsRegular() && !info.IsDir() {
		return nil, notRegular(info)
	}
	f = &replacement{Path: path}
	if f.dir, err = dir.OpenRoot("."); err != nil || info == nil {
		return f, err
	}
	f.Exists, f.Size, f.Changed, f.info = true, info.Size(), changed(info), info
	var opened fs.FileInfo
	if f.open, err = dir.OpenFile(filepath.Base(path), os.O_RDONLY|syscall.O_NONBLOCK, 0); err == nil {
		opened, err = f.open.Stat()
	}
	if err != nil || !os.SameFile(opened, info) { // a link may have taken its place
		f.Close()
		return nil, cmp.Or(err, ErrChanged)
	}
	if f.Attributes, err = fileattr.Read(f.open); err == nil && !info.IsDir() {
		err = f.Unchanged()
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

func changed(info fs.FileInfo) int64 {
	st, _ := info.Sys().(*syscall.Stat_t)
	return time.Unix(st.Ctim.Sec, int64(st.Ctim.Nsec)).UnixNano() //nolint:unconvert // not on all systems
}

// Close ends the reading.
func (f *replacement) Close() {
	if f.open != nil {
		_ = f.open.Close()
	}
	if f.dir != nil {
		_ = f.dir.Close()
	}
}

// Content returns a new reader of the whole file.
func (f *replacement) Content() io.Reader {
	if !f.Exists {
		return bytes.NewReader(nil)
	}
	return io.NewSectionReader(f.open, 0, f.Size)
}

// Digest returns the SHA-256 of the content in hexadecimal, or "" if the file is missing.
func (f *replacement) Digest() (string, error) {
	if !f.Exists {
		return "", nil
	}
	h := sha256.New()
	_, err := io.Copy(h, f.Content())
	return hex.EncodeToString(h.Sum(nil)), err
}

// Unchanged returns ErrChanged unless the path still leads to the file as it was opened.
func (f *replacement) Unchanged() error {
	if f.dir == nil {
		return fs.ErrNotExist
	}
	now, err := f.dir.Lstat(filepath.Base(f.Path))
	switch {
	case errors.Is(err, fs.ErrNotExist) && !f.Exists:
		return nil
	case err != nil || !f.Exists || !os.SameFile(now, f.info) || changed(now) != f.Changed || now.Size() != f.Size:
		return ErrChanged
	}
	return nil
}

// Replaceable says why the file cannot be replaced without a loss, or returns nil.
func (f *replacement) Replaceable() error {
	if f.Obstacle != "" {
		return errors.New(f.Obstacle)
	}
	if f.Size > MaxKept {
		return fmt.Errorf("it has %d bytes, and at most %d are kept: move it away yourself", f.Size, MaxKept)
	}
	return nil
}

// swap calls keep when the new file is complete, so a replacement that cannot work leaves the last kept copy alone.
// A zero time stands for now.
func (f *replacement) swap(content io.Reader, a *fileattr.Attributes, modified time.Time, keep func() error) error {
	if f.dir == nil {
		return fs.ErrNotExist
	}
	name := ".holdfast-new-" + rand.Text() // * does not match it
	next, err := f.dir.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if _, err = io.Copy(next, content); err == nil {
		err = errors.Join(a.Apply(next), f.dir.Chtimes(name, time.Time{}, modified), next.Sync())
	}
	err = errors.Join(err, next.Close())
	for _, step := range []func() error{f.Unchanged, keep, f.Unchanged, func() error { return f.dir.Rename(name, filepath.Base(f.Path)) }} {
		if err == nil {
			err = step()
		}
	}
	if err != nil {
		_ = f.dir.Remove(name)
		return fmt.Errorf("%w; nothing was changed", err)
	}
	return durable.SyncDir(filepath.Dir(f.Path))
}
