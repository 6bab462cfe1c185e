package ondisk

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// accessOf returns the permissions of the mapping that holds b, as /proc shows them.
func accessOf(t *testing.T, b []byte) string {
	t.Helper()
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		t.Fatal(err)
	}
	at := uintptr(unsafe.Pointer(&b[0]))
	for line := range strings.Lines(string(maps)) {
		var from, to uintptr
		var access string
		if _, err := fmt.Sscanf(line, "%x-%x %s", &from, &to, &access); err == nil && from <= at && at+uintptr(len(b)) <= to {
			return access
		}
	}
	return "none"
}

func TestTheKernelGetsOnlySharedMemory(t *testing.T) {
	for _, size := range []int{512, usualSize, usualSize + 4096} {
		for _, through := range []func([]byte, transfer) (int, error){read, write} {
			n, err := through(make([]byte, size), func(b []byte) (int, error) {
				if access := accessOf(t, b); access != "rw-s" {
					t.Errorf("%d bytes lie in memory that is %s", size, access)
				}
				return len(b), nil
			})
			if n != size || err != nil {
				t.Errorf("%d bytes: moved %d: %v", size, n, err)
			}
		}
	}
}

// An access may hang for ever, and its buffer must not serve another meanwhile.
func TestAccessesInProgressShareNoMemory(t *testing.T) {
	var nest func(depth byte)
	nest = func(depth byte) {
		_, _ = write([]byte{depth}, func(b []byte) (int, error) {
			if depth < 2*maxSpare {
				nest(depth + 1)
			}
			if b[0] != depth {
				t.Errorf("access %d has the data of access %d", depth, b[0])
			}
			return 1, nil
		})
	}
	nest(0)
	nest(0) // with spare buffers
	if len(spare.buffers) != maxSpare {
		t.Errorf("%d buffers are kept, want %d", len(spare.buffers), maxSpare)
	}
}

func TestFileTakesAnyBuffer(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	opened, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|unix.O_DIRECT, 0o600)
	if errors.Is(err, unix.EINVAL) { // an older tmpfs
		opened, err = os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	f := DirectFile{opened}
	defer f.Close()
	const block = 4096
	want := make([]byte, 2*block+1)[1:]
	rand.Read(want)
	if n, err := f.WriteAt(want, 0); n != len(want) || err != nil {
		t.Fatalf("wrote %d bytes: %v", n, err)
	}

	got := make([]byte, 2*block+1)[1:]
	if n, err := f.ReadAt(got, block); n != block || !errors.Is(err, io.EOF) || !bytes.Equal(got[:n], want[block:]) {
		t.Errorf("read %d bytes of the last block: %v", n, err)
	}
	if !bytes.Equal(got[block:], make([]byte, block)) {
		t.Error("a short read has passed on what an earlier access left in the buffer")
	}
	if n, err := f.Read(got); err != nil || !bytes.Equal(got[:n], want) {
		t.Errorf("read %d bytes of the file: %v", n, err)
	}
}
