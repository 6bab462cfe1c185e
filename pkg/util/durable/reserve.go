package durable

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// A full disk is temporary, but a node must still be able to record its promises: that it has released a group, or whom
// it voted for. So some space is set aside in files, which are freed one at a time when a write fails. The reserve is
// enough for an orderly handover of everything. Each file also reserves an inode, because a disk can run out of those
// too.

// reserveName is the name of the reserve directory. It serves its parent and everything below that. Its files get
// removed, so no other directory may use this name.
const reserveName = ".holdfast-reserve"

const (
	reserveSlice = 512 << 10 // freed at a time; whatever filled the disk takes the remainder
	reserveDepth = 4         // directories above a file in which its reserve is looked for
)

// IsFull reports whether an error means that the disk is full or the writer's quota is exhausted.
func IsFull(err error) bool {
	return err != nil && (errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) ||
		strings.Contains(err.Error(), syscall.ENOSPC.Error())) // some libraries pass on only the error text
}

// Retry calls f, and retries as long as f fails for lack of space and the reserve above path has space to release.
func Retry(path string, f func() error) error {
	err := f()
	for IsFull(err) && giveUp(path) {
		err = f()
	}
	return err
}

// giveUp frees one slice of the reserve above path, and reports whether there was one.
func giveUp(path string) bool {
	dir := filepath.Dir(path)
	for range reserveDepth {
		slices, err := os.ReadDir(filepath.Join(dir, reserveName))
		if errors.Is(err, fs.ErrNotExist) {
			dir = filepath.Dir(dir)
			continue
		}
		return err == nil && len(slices) > 0 && drop(filepath.Join(dir, reserveName, slices[len(slices)-1].Name())) == nil
	}
	return false
}

// drop removes a slice and makes sure that its space is free on return. Otherwise XFS would free the blocks of a
// removed file later, and ext4 at its next journal commit.
func drop(slice string) error {
	f, err := os.OpenFile(slice, os.O_RDWR|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	err = errors.Join(f.Truncate(0), os.Remove(slice), f.Sync())
	return errors.Join(err, f.Close())
}

// Reserved returns the bytes left in the directory's reserve, or 0 if it has none.
func Reserved(dir string) int64 {
	slices, _ := os.ReadDir(filepath.Join(dir, reserveName))
	return int64(len(slices)) * reserveSlice
}

// ReserveChanged returns when the reserve in the directory last lost or gained a slice; zero if there is none.
func ReserveChanged(dir string) time.Time {
	info, err := os.Stat(filepath.Join(dir, reserveName))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// Reserve sets aside size bytes in the directory, or tops up the existing reserve. If there is no space for all of it,
// the existing part is kept.
func Reserve(dir string, size int64) error {
	place := filepath.Join(dir, reserveName)
	if err := os.Mkdir(place, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("reserve disk space: %w", err)
	}
	for i := range size / reserveSlice {
		path := filepath.Join(place, fmt.Sprintf("%04d", i))
		if info, err := os.Lstat(path); err == nil && info.Size() >= reserveSlice {
			continue
		}
		f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR|syscall.O_NOFOLLOW, 0o600)
		if err == nil {
			if err = errors.Join(allocate(f, 0, reserveSlice), f.Close()); err != nil {
				_ = os.Remove(path)
			}
		}
		if err != nil {
			return fmt.Errorf("reserve disk space: %w", err)
		}
	}
	return nil
}

// fill reserves disk space by writing, on systems that have no other way.
func fill(f *os.File, from, n int64) error {
	block := make([]byte, 64<<10)
	for i := range block {
		block[i] = byte(i * 251 >> 3) // a file system may store zeros as a hole
	}
	for ; n > 0; from, n = from+int64(len(block)), n-int64(len(block)) {
		if _, err := f.WriteAt(block[:min(n, int64(len(block)))], from); err != nil {
			return err
		}
	}
	return f.Sync()
}
