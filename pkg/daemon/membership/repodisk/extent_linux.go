package repodisk

import (
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// layerBelow returns the part of a file or disk that a loop device or a partition covers.
func layerBelow(file fs.FileInfo) (extent, bool) {
	if file.Mode().Type() != fs.ModeDevice {
		return extent{}, false
	}
	n := deviceNumber(file)
	return layerInSysfs(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(n), unix.Minor(n)))
}

func layerInSysfs(dir string) (extent, bool) {
	text := func(name string) string {
		b, _ := os.ReadFile(filepath.Join(dir, name)) // each kind of device has only its own attributes
		return strings.TrimSuffix(string(b), "\n")
	}
	number := func(name string) int64 {
		n, _ := strconv.ParseInt(text(name), 10, 64)
		return n
	}
	const sector = 512 // in sysfs, whatever the disk's own size is
	path, start, size := text("loop/backing_file"), number("loop/offset"), number("loop/sizelimit")
	if own, err := filepath.EvalSymlinks(dir); err == nil && text("partition") != "" {
		path, start, size = "/dev/"+filepath.Base(filepath.Dir(own)), number("start")*sector, number("size")*sector
	}
	file, err := os.Stat(path)
	e := extent{file, start, math.MaxInt64}
	if size > 0 {
		e.end = start + size
	}
	return e, err == nil
}
