package proc

import (
	"io"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// RemainsOf looks at a deleted file and its beginning through a process's descriptor. That may lead elsewhere by now, so the file is opened
// only once it is known to be a regular one without a name.
func RemainsOf(descriptor string) (r Remains, head []byte, ok bool) {
	fd, err := unix.Open(descriptor, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return r, nil, false
	}
	defer unix.Close(fd)
	var st unix.Stat_t
	if unix.Fstat(fd, &st) != nil || st.Mode&unix.S_IFMT != unix.S_IFREG || st.Nlink != 0 {
		return r, nil, false
	}
	if f, err := os.OpenFile("/proc/self/fd/"+strconv.Itoa(fd), os.O_RDONLY|unix.O_NONBLOCK, 0); err == nil {
		defer f.Close()
		head, _ = io.ReadAll(io.LimitReader(f, 4096)) // what cannot be read is not known to be data
	}
	return Remains{st.Ino, st.Size, st.Mtim.Nano()}, head, true
}
