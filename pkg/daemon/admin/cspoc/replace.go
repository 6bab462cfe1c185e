package cspoc

import (
	"bytes"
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

// A replacement is a path as it was when it was opened. Only root may be able to change its directory.
type replacement struct {
	fileattr.Attributes
	Path   string
	Exists bool
	Size   int64
	// Changed is when its content or its attributes changed last, in nanoseconds.
	Changed int64

	info fs.FileInfo
	open *os.File
}

// openReplacement opens a regular file, and refuses a link. A file that is missing is no error.
func openReplacement(path string) (*replacement, error) {
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return &replacement{Path: path}, nil
	} else if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("it is not a regular file (%s); name each file of a directory, and the target of a link", info.Mode().Type())
	}
	f := &replacement{Path: path, Exists: true, Size: info.Size(), Changed: changed(info), info: info}
	if f.open, err = os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0); err != nil {
		return nil, err
	}
	if f.Attributes, err = fileattr.Read(f.open); err == nil {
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
	now, err := os.Lstat(f.Path)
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
	dir := filepath.Dir(f.Path)
	next, err := os.CreateTemp(dir, ".holdfast-new-*") // mode 0600, and a name that * does not match
	if err != nil {
		return err
	}
	if _, err = io.Copy(next, content); err == nil {
		err = errors.Join(a.Apply(next), os.Chtimes(next.Name(), time.Time{}, modified), next.Sync())
	}
	err = errors.Join(err, next.Close())
	for _, step := range []func() error{f.Unchanged, keep, f.Unchanged, func() error { return os.Rename(next.Name(), f.Path) }} {
		if err == nil {
			err = step()
		}
	}
	if err != nil {
		_ = os.Remove(next.Name())
		return fmt.Errorf("%w; nothing was changed", err)
	}
	return durable.SyncDir(dir)
}
