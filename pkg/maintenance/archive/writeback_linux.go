package archive

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

const (
	flushStep = 4 << 20 // writeback starts after this many bytes
	flushLag  = 8 * flushStep
)

// A steadyFile is flushed to disk while it is written (sync_file_range(2)). Otherwise gigabytes would pile up in the
// cache, evict the application's pages, and finally stall the cluster's log if that is on the same disk.
type steadyFile struct {
	*os.File
	written, begun int64
}

func steady(f *os.File) file { return &steadyFile{File: f} }

func (f *steadyFile) Write(p []byte) (int, error) {
	n, err := f.File.Write(p)
	for f.written += int64(n); err == nil && f.written-f.begun >= flushStep; f.begun += flushStep {
		err = f.flush()
	}
	return n, err
}

func (f *steadyFile) flush() error {
	fd, old := int(f.Fd()), f.begun-flushLag
	err := unix.SyncFileRange(fd, f.begun, flushStep, unix.SYNC_FILE_RANGE_WRITE)
	if err == nil && old >= 0 {
		err = unix.SyncFileRange(fd, old, flushStep, unix.SYNC_FILE_RANGE_WAIT_BEFORE)
		unix.Fadvise(fd, old, flushStep, unix.FADV_DONTNEED) //nolint:errcheck // advice
	}
	if err == nil || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return &os.PathError{Op: "write", Path: f.Name(), Err: err} // the kernel reports it only once, so Sync would miss it
}
