package preflight

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"os"
)

// The type bits of an inode's mode.
const (
	modeType      = 0xf000
	modeDirectory = 0x4000
)

// A topDirectory is the root of a file system.
type topDirectory struct {
	owner account
	mode  uint16
	// changed is its ctime in Unix seconds. A copy sets it last, so the disk has been written at least until then.
	changed int64
}

// unfinished reports whether the directory has no permissions, which is how copyCommand marks an incomplete copy.
func (t *topDirectory) unfinished() bool { return t.mode&^modeType == 0 }

// readTopDirectory reads the top directory of an ext or XFS file system, or returns nil. It only reads the device: even
// a read-only mount replays the journal, which is unsafe while another node has the disk.
func readTopDirectory(device string) *topDirectory {
	f, err := os.Open(device)
	if err != nil {
		return nil
	}
	defer f.Close()
	switch head := readAt(f, 0, 2048); {
	case string(head[:4]) == "XFSB":
		return xfsTopDirectory(f, head)
	case binary.LittleEndian.Uint16(head[1024+0x38:]) == 0xef53:
		return extTopDirectory(f, head[1024:])
	}
	return nil
}

// readAt returns zeros for what cannot be read, which no caller takes for a superblock or a directory.
func readAt(r io.ReaderAt, offset int64, size int) []byte {
	b := make([]byte, size)
	if _, err := r.ReadAt(b, offset); err != nil {
		clear(b)
	}
	return b
}

// extTopDirectory reads inode 2, the second in the inode table of the first block group.
func extTopDirectory(r io.ReaderAt, super []byte) *topDirectory {
	le := binary.LittleEndian
	block := int64(1024) << le.Uint32(super[0x18:]) // s_log_block_size
	descriptor := readAt(r, max(block, 2048), 64)   // in the block after the superblock's
	table := int64(le.Uint32(descriptor[0x8:]))     // bg_inode_table_lo
	if le.Uint32(super[0x60:])&0x80 != 0 {          // the feature 64bit
		table |= int64(le.Uint32(descriptor[0x28:])) << 32
	}
	inode := readAt(r, table*block+max(128, int64(le.Uint16(super[0x58:]))), 128) // s_inode_size
	if le.Uint16(inode)&modeType != modeDirectory {
		return nil
	}
	id := func(low, high int) string {
		return fmt.Sprint(uint32(le.Uint16(inode[high:]))<<16 | uint32(le.Uint16(inode[low:])))
	}
	return &topDirectory{owner: account{UID: id(0x2, 0x78), GID: id(0x18, 0x7a)}, mode: le.Uint16(inode), changed: int64(le.Uint32(inode[0xc:]))}
}

// xfsTopDirectory reads the inode sb_rootino. It is in the first allocation group, where its number is its position.
func xfsTopDirectory(r io.ReaderAt, super []byte) *topDirectory {
	be := binary.BigEndian
	inode := readAt(r, int64(be.Uint32(super[60:]))*int64(be.Uint16(super[104:])), 128) // the low half, times sb_inodesize
	if string(inode[:2]) != "IN" || be.Uint16(inode[2:])&modeType != modeDirectory {
		return nil
	}
	owner := account{UID: fmt.Sprint(be.Uint32(inode[8:])), GID: fmt.Sprint(be.Uint32(inode[12:]))}
	changed := int64(be.Uint32(inode[48:]))
	if inode[4] >= 3 && be.Uint64(inode[120:])&0x8 != 0 { // the flag bigtime: nanoseconds since the earliest 32-bit time
		changed = int64(be.Uint64(inode[48:])/1e9) + math.MinInt32
	}
	return &topDirectory{owner: owner, mode: be.Uint16(inode[2:]), changed: changed}
}
