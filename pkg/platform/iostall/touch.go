package iostall

import (
	"os"
	"slices"
	"sync/atomic"
	"syscall"
)

// blockSize is a multiple of every disk's sector size.
const blockSize = 4096

// TouchNode tests a node's own disks: the operating system's disks and those that hold the directories.
func TouchNode(dirs ...string) {
	readProgram("/bin/sh") // the root may be mounted read-only
	Touch(slices.Concat(dirs, systemDirs))
}

var elsewhere atomic.Pointer[func(dirs []string)]

// Delegate leaves the work of TouchData to a function that calls Touch in another process.
func Delegate(touch func(dirs []string)) { elsewhere.Store(&touch) }

// TouchData tests the file systems of a group. A thread that waits for a disk cannot be killed, so it would keep this
// process from ending, and the next daemon from starting.
func TouchData(dirs []string) {
	if touch := elsewhere.Load(); touch != nil {
		(*touch)(dirs)
	} else {
		Touch(dirs)
	}
}

// Touch writes a block to each file system that holds one of the directories, and reads it back. It leaves no file
// behind. Errors are ignored, because a disk that returns an error is not stalled.
func Touch(dirs []string) {
	seen := map[uint64]bool{}
	for _, dir := range dirs {
		var st syscall.Stat_t
		if syscall.Stat(dir, &st) != nil || seen[st.Dev] {
			continue
		}
		if f, err := unnamedFile(dir); err == nil {
			seen[st.Dev] = true
			writeAndRead(f)
		}
	}
}

func writeAndRead(f *os.File) {
	defer f.Close()
	block := make([]byte, blockSize)
	if _, err := f.Write(block); err == nil && f.Sync() == nil {
		forget(f)
		_, _ = f.ReadAt(block, 0)
	}
}
