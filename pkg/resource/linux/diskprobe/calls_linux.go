package diskprobe

import (
	"errors"
	"strings"

	"golang.org/x/sys/unix"
)

// blockSize is a multiple of every disk's sector size.
const blockSize = 4096

// impossibleName is too long for any file system. The kernel asks for leave to change a file system before it looks a
// name up, so removing this one waits while the file system is frozen, and then fails.
var impossibleName = strings.Repeat("holdfast-test-", 80)

func performOnDisk(op operation, path string) error {
	switch op {
	case opEnter:
		_ = unix.Rmdir(path + "/" + impossibleName) // any answer will do
		return nil
	case opRead:
		return withDevice(path, unix.O_DIRECT, func(fd int) error {
			// Direct I/O needs memory that is aligned, and that no fork copies (pkg/platform/ondisk).
			block, err := unix.Mmap(-1, 0, blockSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED|unix.MAP_ANONYMOUS)
			if err != nil {
				return err
			}
			defer func() { _ = unix.Munmap(block) }()
			n, err := unix.Pread(fd, block, 0)
			if err == nil && n == 0 {
				return unix.ENXIO // it has lost its size
			}
			return err
		})
	case opFlush:
		return withDevice(path, 0, unix.Fsync)
	case opSync:
		fd, err := unix.Open(path, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
		if err != nil {
			return nil // covered or gone; the unmount reports the details
		}
		defer unix.Close(fd)
		return unix.Syncfs(fd)
	}
	return unix.EINVAL
}

// withDevice opens a device only for reading. So udev does not examine it afterwards, and nobody takes this process for
// a writer.
func withDevice(path string, flags int, use func(fd int) error) error {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC|flags, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	if err := unix.SetNonblock(fd, false); err != nil { // the flag was only for the open
		return err
	}
	if err = use(fd); errors.Is(err, unix.EINTR) {
		err = use(fd)
	}
	return err
}
