//go:build !linux

package archive

import (
	"io"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

func enlarge(*os.File) {}

func deviceOf(info fs.FileInfo) uint64 { return uint64(info.Sys().(*syscall.Stat_t).Dev) }

func freeBytes(dir string) (int64, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return 0, &fs.PathError{Op: "statfs", Path: dir, Err: err}
	}
	return int64(s.Bavail) * int64(s.Bsize), nil
}

// lockFile does nothing, because AIX's locks belong to a process and are released when it closes any descriptor of the
// file. An image that is deleted while a process on the same machine reads it stays readable to the end.
func lockFile(string, bool) (unlock func(), used bool) { return func() {}, false }

func openUncached(path string) (io.ReadCloser, error) { return os.Open(path) }

func nextData(_ *os.File, at, size int64) (from, to int64) { return at, size }

func attributesOf(string, bool) (text string, known bool, err error) { return "", false, nil }

func steady(f *os.File) file { return f }
