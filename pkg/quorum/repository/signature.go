package repository

import (
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
)

// Signature names the content of a disk, without writing to it. It returns "" if it recognises nothing, which proves
// little if an application uses the raw disk.
func Signature(path string) (string, error) {
	c, err := ContentOf(path, false)
	return c.Name, err
}

// ContentOf reads both ends of a disk past all caches. Call it before a disk is overwritten, because it also recognises
// a repository volume. lab is as for OpenDevice.
func ContentOf(path string, lab bool) (ondisk.Content, error) {
	dev, size, err := OpenDevice(path, false, lab)
	if err != nil {
		return ondisk.Content{}, err
	}
	defer dev.Close()
	if size < 64*BlockSize {
		return ondisk.Content{}, fmt.Errorf("%s has only %d bytes", path, size)
	}
	return findSignature(dev, size)
}

func findSignature(dev Device, size int64) (ondisk.Content, error) {
	dev, size = wholeDisk(dev, size)
	front := alignedBlocks(33) // over 128 KiB
	if err := readBlocks(dev, front, 0); err != nil {
		return ondisk.Content{}, err
	}
	back := alignedBlocks(16) // the last 64 KiB: GPT's copy, MD 0.90 and 1.0, and the copy of our own format block
	last := size/BlockSize - 16
	if err := readBlocks(dev, back, last); err != nil {
		return ondisk.Content{}, err
	}
	for _, b := range [][]byte{front[:BlockSize], back[15*BlockSize:]} {
		if f, err := parseFrame(b); err == nil && f.kind == kindFormat || [4]byte(b[:4]) == magic {
			var cluster UUID
			copy(cluster[:], b[8:24])
			return ondisk.Content{Kind: ondisk.Repository, Name: fmt.Sprintf("the repository volume of cluster %v", cluster)}, nil
		}
	}
	return ondisk.Identify(front, back), nil
}
