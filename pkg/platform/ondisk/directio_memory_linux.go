package ondisk

import (
	"fmt"
	"sync"

	"golang.org/x/sys/unix"
)

func read(p []byte, from transfer) (int, error) {
	return borrow(len(p), func(b []byte) (int, error) {
		n, err := from(b)
		copy(p, b[:n])
		return n, err
	})
}

func write(p []byte, to transfer) (int, error) {
	return borrow(len(p), func(b []byte) (int, error) {
		copy(b, p)
		return to(b)
	})
}

// Buffers of the usual size are kept, so that a heartbeat needs no new memory from a kernel that may have none to
// give. Only the pages that were used take up memory.
const (
	usualSize = 1 << 20
	maxSpare  = 8
)

var spare struct {
	sync.Mutex
	buffers [][]byte
}

// borrow lends shared memory, which begins at a page, until use returns.
func borrow(size int, use transfer) (int, error) {
	b := takeSpare(size)
	if b == nil {
		var err error
		if b, err = unix.Mmap(-1, 0, max(size, usualSize), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED|unix.MAP_ANON); err != nil {
			return 0, fmt.Errorf("get memory for direct I/O: %w", err)
		}
	}
	defer giveBack(b)
	return use(b[:size])
}

func takeSpare(size int) []byte {
	spare.Lock()
	defer spare.Unlock()
	last := len(spare.buffers) - 1
	if last < 0 || size > usualSize {
		return nil
	}
	b := spare.buffers[last]
	spare.buffers = spare.buffers[:last]
	return b
}

func giveBack(b []byte) {
	spare.Lock()
	keep := len(b) == usualSize && len(spare.buffers) < maxSpare
	if keep {
		spare.buffers = append(spare.buffers, b)
	}
	spare.Unlock()
	if !keep {
		_ = unix.Munmap(b) // it was mapped
	}
}
