package repodisk

import (
	"io/fs"
	"math"
	"os"
	"syscall"
)

// An extent is the range of bytes of a file or device that a path finally leads to.
type extent struct {
	file       fs.FileInfo
	start, end int64
}

// maxLayers bounds the walk through devices that lie over each other.
const maxLayers = 8

// extentOf follows links, partitions and loop devices.
func extentOf(path string) (extent, error) {
	file, err := os.Stat(path)
	if err != nil {
		return extent{}, err
	}
	e := extent{file: file, end: math.MaxInt64}
	for range maxLayers {
		below, ok := layerBelow(e.file)
		if !ok {
			break
		}
		e = extent{below.file, below.start + e.start, below.start + min(e.end, below.end-below.start)}
	}
	return e, nil
}

func (e extent) overlaps(o extent) bool {
	same := os.SameFile(e.file, o.file)
	if kind := e.file.Mode().Type(); kind&fs.ModeDevice != 0 && kind == o.file.Mode().Type() {
		same = deviceNumber(e.file) == deviceNumber(o.file) // a device may have several special files
	}
	return same && e.start < o.end && o.start < e.end
}

func deviceNumber(file fs.FileInfo) uint64 { return file.Sys().(*syscall.Stat_t).Rdev }
