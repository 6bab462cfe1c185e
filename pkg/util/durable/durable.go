// Package durable writes small files that must survive a crash of the machine.
//
// Replacing a file by writing a new one and renaming it is not enough: a file system may store the new name before the new
// content, and after a power cut the file is there and empty. XFS does so within its first 30 seconds; ext4 avoids it only with its
// default options (auto_da_alloc in its manual page). The content is therefore flushed before the rename, and the directory after it.
package durable

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
)

// Write replaces the file atomically. After a crash the file holds the complete old or new content; once Write has
// returned, the new one. On a full disk it draws on the reserve (see Reserve).
func Write(path string, data []byte, mode fs.FileMode) error {
	return Retry(path, func() error {
		return Stream(path, mode, func(w io.Writer) error { _, err := w.Write(data); return err })
	})
}

// Stream is Write for content that is too large to hold. It leaves the reserve alone.
func Stream(path string, mode fs.FileMode, content func(io.Writer) error) error {
	f, err := os.CreateTemp(filepath.Dir(path), ".new-*")
	if err != nil {
		return err
	}
	if err = errors.Join(content(f), f.Chmod(mode), f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		_ = os.Remove(f.Name())
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// Replace is Write for a private file that need not survive a crash of the machine. It does not wait for the disk.
func Replace(path string, data []byte) error {
	if err := os.WriteFile(path+".new", data, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// SyncDir makes the creation, renaming and removal of files in a directory survive a crash. AIX flushes only regular
// files (its fsync manual page says EINVAL; in practice it returns EBADF) and keeps names in the file system's log, so
// nothing more can be done there.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	if err := flushDir(d); err != nil && !Unflushable(err) {
		return fmt.Errorf("flush directory %s: %w", dir, err)
	}
	return nil
}

// Unflushable reports whether flushing a directory failed because the system does not flush directories. Any other
// error means that names may be lost.
func Unflushable(err error) bool {
	return errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.EBADF)
}

// playsAIX is set when the program emulates AIX on another system.
var playsAIX atomic.Bool

// PlayAIX sets whether flushing a directory fails as it does on AIX.
func PlayAIX(on bool) { playsAIX.Store(on) }

func flushDir(d *os.File) error {
	if playsAIX.Load() {
		return &fs.PathError{Op: "sync", Path: d.Name(), Err: syscall.EINVAL}
	}
	return d.Sync()
}

// ErrNewer indicates that a record was written in a newer format than this version knows.
var ErrNewer = errors.New("a newer version of Holdfast wrote it")

// ErrEmpty indicates that a record has no content. This happens if a version that did not flush wrote it just before
// the machine crashed.
var ErrEmpty = errors.New("it is empty")

// Save stores a struct as a JSON object with a format number. Versions that know the format ignore unknown keys, so a
// new key needs a new format only if ignoring it would do harm.
func Save(path string, format int, record any) error {
	body, err := json.Marshal(record)
	if err != nil {
		return err
	}
	text, err := withFormat(format, body)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return Write(path, append(text, '\n'), 0o600)
}

// withFormat inserts the format as the first key of an object.
func withFormat(format int, object []byte) ([]byte, error) {
	if len(object) < 2 || object[0] != '{' {
		return nil, errors.New("only an object can say its format")
	}
	head := fmt.Appendf(nil, `{"format":%d`, format)
	if string(object) != "{}" {
		head = append(head, ',')
	}
	return append(head, object[1:]...), nil
}

// Load reads a record that Save stored, in this format or an older one, and returns the format. A record without a
// format has format 1. If the file does not exist, the error is fs.ErrNotExist.
func Load(path string, newest int, record any) (format int, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	if len(text) == 0 {
		return 0, fmt.Errorf("%s: %w", path, ErrEmpty)
	}
	head := struct {
		Format int `json:"format"`
	}{Format: 1}
	if err := json.Unmarshal(text, &head); err != nil {
		return 0, fmt.Errorf("%s is damaged: %w", path, err)
	}
	if head.Format > newest {
		return head.Format, fmt.Errorf("%s has format %d, but this version reads only formats up to %d: %w", path, head.Format, newest, ErrNewer)
	}
	if err := json.Unmarshal(text, record); err != nil {
		return head.Format, fmt.Errorf("%s is damaged: %w", path, err)
	}
	return head.Format, nil
}
