package ondisk

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// DevicePath resolves any form of a device's name to its file.
func DevicePath(name string) string {
	for prefix, dir := range map[string]string{"UUID=": "by-uuid", "LABEL=": "by-label", "PARTUUID=": "by-partuuid", "PARTLABEL=": "by-partlabel"} {
		if v, ok := strings.CutPrefix(name, prefix); ok {
			return filepath.Join("/dev/disk", dir, strings.Trim(v, `"`))
		}
	}
	return name
}

// Peek identifies a disk or an image past the cache, which may have an old copy of what another node has written.
// Checks and starts all read a disk's identity here, so that they cannot disagree.
func Peek(path string) (Content, error) {
	c, err := peekDirect(path)
	if errors.Is(err, unix.EINVAL) { // an image on a file system without direct reads
		c, _, err = Read(path)
	}
	return c, err
}

func peekDirect(path string) (Content, error) {
	const size = 128 << 10 // at least HeadBytes, in whole pages of any size
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECT, 0)
	if err != nil {
		return Content{}, err
	}
	defer f.Close()
	head := make([]byte, size)
	n, err := DirectFile{File: f}.ReadAt(head, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return Content{}, err
	}
	return Identify(head[:n], nil), nil
}
