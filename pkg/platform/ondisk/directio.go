package ondisk

import "os"

// The code in directio*.go reads and writes files that were opened with O_DIRECT, in a process that forks.
//
// Linux forbids such I/O on private memory while another thread forks (open(2)). If the parent then writes to a page
// that the disk is still filling, the parent gets a copy and the data goes to the child. The read reports success, and
// leaves the buffer as it was. That happens on kernels before 6.5 when a buffer shares its page, as on POWER with
// pages of 64 KiB. A fork never copies shared memory, so all data passes through that.

// A DirectFile was opened for direct I/O. Offsets and lengths must suit the disk. On Linux the caller's buffers may lie
// anywhere; other systems get them as they are.
type DirectFile struct{ *os.File }

// Read is like [os.File.Read].
func (f DirectFile) Read(p []byte) (int, error) { return read(p, f.File.Read) }

// ReadAt is like [os.File.ReadAt].
func (f DirectFile) ReadAt(p []byte, off int64) (int, error) {
	return read(p, func(b []byte) (int, error) { return f.File.ReadAt(b, off) })
}

// WriteAt is like [os.File.WriteAt].
func (f DirectFile) WriteAt(p []byte, off int64) (int, error) {
	return write(p, func(b []byte) (int, error) { return f.File.WriteAt(b, off) })
}

// A transfer moves data between a file and the buffer.
type transfer func(buffer []byte) (int, error)
