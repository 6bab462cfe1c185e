package iostall

import (
	"os"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
)

var systemDirs = []string{"/", "/tmp", "/var"}

// unnamedFile fails on file systems without unnamed files, such as NFS. The attempt still contacts the server.
func unnamedFile(dir string) (*os.File, error) {
	return os.OpenFile(dir, os.O_RDWR|unix.O_TMPFILE, 0o600)
}

// forget drops the file from the page cache, so that the next read goes to the disk.
func forget(f *os.File) { _ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) }

func readProgram(path string) {
	if f, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECT, 0); err == nil {
		_, _ = ondisk.DirectFile{File: f}.Read(make([]byte, blockSize))
		_ = f.Close()
	}
}
