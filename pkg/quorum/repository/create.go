package repository

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// DefaultSize is the default size of a volume's file: the smallest that works.
const DefaultSize = MinSize

// inDev reports whether the path is under /dev, where nothing is ever created. A missing device would otherwise become
// a local file, giving every node its own volume.
func inDev(path string) bool { return strings.HasPrefix(filepath.Clean(path)+"/", "/dev/") }

// CreateFile creates a volume's file if the path does not exist, and writes all its blocks, because a sparse file could
// run out of space later. An existing file is left alone; created reports which case applied.
func CreateFile(path string, size int64, lab bool) (created bool, err error) {
	if _, err := os.Lstat(path); err == nil {
		return false, nil
	} else if !errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("look for the repository volume: %w", err)
	}
	least := int64(MinSize)
	if lab {
		least = MinLabSize
	}
	switch {
	case inDev(path):
		return false, fmt.Errorf("there is no device %s. Check whether the disk is attached to this node; Holdfast makes no files among the devices", path)
	case size < least || size > MaxSize:
		return false, fmt.Errorf("a repository volume must have %s to %s, not %d bytes", sizeText(least), sizeText(MaxSize), size)
	}
	dir, err := os.Stat(filepath.Dir(path))
	if err != nil || !dir.IsDir() {
		return false, fmt.Errorf("make the repository volume %s: there is no directory %s: is the shared file system mounted?", path, filepath.Dir(path))
	}
	if !lab && onRoot(dir) {
		return false, fmt.Errorf("no file was made: %s is on the root file system of this machine, which other nodes cannot see. Mount the shared file system there, "+
			"then run the command again", filepath.Dir(path))
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600) // never through a symbolic link
	if err != nil {
		return false, fmt.Errorf("make the repository volume: %w", err)
	}
	zeros := make([]byte, 1<<20)
	for left := size; left > 0 && err == nil; {
		n := min(left, int64(len(zeros)))
		_, err = f.Write(zeros[:n])
		left -= n
	}
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		_ = os.Remove(path)
		return false, fmt.Errorf("make the repository volume: %w", err)
	}
	return true, nil
}

// onRoot reports whether a directory is on the root file system, as an unmounted mount point is.
func onRoot(dir fs.FileInfo) bool {
	root, err := os.Stat("/")
	if err != nil {
		return false
	}
	a, ok := dir.Sys().(*syscall.Stat_t)
	b, same := root.Sys().(*syscall.Stat_t)
	return ok && same && a.Dev == b.Dev
}

func sizeText(n int64) string {
	if n%(1<<30) == 0 {
		return fmt.Sprintf("%d GiB", n>>30)
	}
	return fmt.Sprintf("%d MiB", n>>20)
}

// behindLinks resolves a stable name to its device. The names below /dev/disk and /dev/mapper are symbolic links that
// only root can create. Links elsewhere are not followed, because another user could redirect them. If a link ever
// leads to another disk, that disk is not mistaken for the volume, which is identified by its content and never by its
// name.
func behindLinks(path string) (string, error) {
	if !inDev(path) || strings.HasPrefix(filepath.Clean(path), "/dev/shm/") { // /dev/shm is world-writable
		return path, nil
	}
	target, err := filepath.EvalSymlinks(path)
	if err != nil {
		return path, err
	}
	if !inDev(target) {
		return path, fmt.Errorf("it leads to %s, which is not a device", target)
	}
	return target, nil
}
