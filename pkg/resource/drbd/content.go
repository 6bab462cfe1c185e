package drbd

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"os"

	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
)

const (
	block = 4096
	// edge is how much of each end of a disk is read and erased. Signatures lie there.
	edge = 1 << 20
	// minBytes leaves room for a file system beside the metadata.
	minBytes = 16 << 20
)

// Content is what one node finds on its disk.
type Content struct {
	Bytes int64 `json:"bytes"`
	// Holds names the data, such as "an XFS file system". It is empty if the disk is blank.
	Holds string `json:"holds,omitempty"`
	// Metadata is nil unless the disk is or was part of a mirror.
	Metadata *Metadata `json:"metadata,omitempty"`
	// NoRoom says why new metadata at the disk's end could destroy data.
	NoRoom string `json:"no_room,omitempty"`
	// Digest changes when either end of the disk does.
	Digest string `json:"digest"`

	dataBytes int64 // the size that the data claims; 0 if unknown
	zeros     bool  // the first edge has nothing else
}

// MetadataBytes returns how much DRBD takes from the end of a disk: a bit for each block, the activity log and a header.
func MetadataBytes(disk int64) int64 {
	const covered = block * block * 8 // by one block of the bitmap
	whole := disk / block * block
	return disk - whole + (whole+covered-1)/covered*block + 9*block
}

func openDisk(path string) (f *os.File, size int64, err error) {
	if f, err = ondisk.Open(path); err != nil {
		return nil, 0, err
	}
	if size, err = f.Seek(0, io.SeekEnd); err != nil {
		err = fmt.Errorf("read the size of %s: %w", path, err)
	} else if size < minBytes {
		err = fmt.Errorf("%s has only %d bytes; a mirrored disk needs %d MiB", path, size, minBytes>>20)
	}
	if err != nil {
		f.Close()
		return nil, 0, err
	}
	return f, size, nil
}

// readMetadata returns errNoMetadata if the disk has none.
func readMetadata(path string) (*Metadata, error) {
	f, size, err := openDisk(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	last := make([]byte, block)
	if _, err := f.ReadAt(last, size/block*block-block); err != nil {
		return nil, err
	}
	if m := parseMetadata(last); m != nil {
		return m, nil
	}
	return nil, fmt.Errorf("%s %w", path, errNoMetadata)
}

// readContent reads both ends of a disk.
func readContent(path string) (Content, error) {
	f, size, err := openDisk(path)
	if err != nil {
		return Content{}, err
	}
	defer f.Close()
	head, tail := make([]byte, edge), make([]byte, edge)
	for at, b := range map[int64][]byte{0: head, size/block*block - edge: tail} {
		if _, err := f.ReadAt(b, at); err != nil {
			return Content{}, err
		}
	}
	c := Content{Bytes: size, Metadata: parseMetadata(tail[edge-block:]), zeros: allZero(head),
		Digest: fmt.Sprintf("%.8x%.8x", sha256.Sum256(head), sha256.Sum256(tail))}
	switch found := ondisk.Identify(head, nil); found.Kind { // blkid names the data whose size is not known
	case ondisk.Ext:
		c.Holds, c.dataBytes = "an ext file system", found.Bytes
	case ondisk.XFS, ondisk.Btrfs, ondisk.LVM:
		c.Holds, c.dataBytes = found.Name, found.Bytes
	}
	return c, nil
}

func allZero(b []byte) bool { return len(bytes.TrimLeft(b, "\x00")) == 0 }

// endIsBlank reports whether the place of the metadata has only zeros.
func endIsBlank(path string, size int64) (bool, error) {
	f, err := ondisk.Open(path)
	if err != nil {
		return false, err
	}
	defer f.Close()
	b := make([]byte, edge)
	for at := size - MetadataBytes(size); at < size; at += edge {
		part := b[:min(edge, size-at)]
		if _, err := f.ReadAt(part, at); err != nil || !allZero(part) {
			return false, err
		}
	}
	return true, nil
}

// erase overwrites both ends of a disk, so that nothing recognises its old data.
func erase(path string, size int64) error {
	f, err := os.OpenFile(path, os.O_WRONLY|openExclusive, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	for _, at := range []int64{0, size - edge} {
		if _, err := f.WriteAt(make([]byte, edge), at); err != nil {
			return err
		}
	}
	return f.Sync()
}
