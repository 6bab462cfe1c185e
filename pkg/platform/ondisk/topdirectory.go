package ondisk

import (
	"fmt"
	"io"
	"math"
)

// The type bits of an inode's mode.
const (
	modeType      = 0xf000
	modeDirectory = 0x4000
)

// A TopDirectory is the root of a file system.
type TopDirectory struct {
	UID, GID    string
	Permissions uint16
	Changed     int64 // its ctime, in Unix seconds
}

// readAt returns zeros for what cannot be read, which no caller takes for a directory.
func readAt(r io.ReaderAt, offset int64, size int) []byte {
	b := make([]byte, size)
	if _, err := r.ReadAt(b, offset); err != nil {
		clear(b)
	}
	return b
}

// extTopDirectory reads inode 2, the second in the inode table of the first block group.
func extTopDirectory(r io.ReaderAt, super []byte) *TopDirectory {
	block := int64(1024) << le.Uint32(super[0x18:]) // s_log_block_size
	descriptor := readAt(r, max(block, 2048), 64)   // in the block after the superblock's
	table := int64(le.Uint32(descriptor[0x8:]))     // bg_inode_table_lo
	if le.Uint32(super[0x60:])&ext64Bit != 0 {
		table |= int64(le.Uint32(descriptor[0x28:])) << 32
	}
	inode := readAt(r, table*block+max(128, int64(le.Uint16(super[0x58:]))), 128) // s_inode_size
	if le.Uint16(inode)&modeType != modeDirectory {
		return nil
	}
	id := func(low, high int) string {
		return fmt.Sprint(uint32(le.Uint16(inode[high:]))<<16 | uint32(le.Uint16(inode[low:])))
	}
	return &TopDirectory{UID: id(0x2, 0x78), GID: id(0x18, 0x7a), Permissions: le.Uint16(inode) &^ modeType, Changed: int64(le.Uint32(inode[0xc:]))}
}

// xfsTopDirectory reads the inode sb_rootino. It is in the first allocation group, where its number is its position.
func xfsTopDirectory(r io.ReaderAt, super []byte) *TopDirectory {
	inode := readAt(r, int64(be.Uint32(super[60:]))*int64(be.Uint16(super[104:])), 128) // the low half, times sb_inodesize
	if string(inode[:2]) != "IN" || be.Uint16(inode[2:])&modeType != modeDirectory {
		return nil
	}
	uid, gid := fmt.Sprint(be.Uint32(inode[8:])), fmt.Sprint(be.Uint32(inode[12:]))
	changed := int64(be.Uint32(inode[48:]))
	if inode[4] >= 3 && be.Uint64(inode[120:])&0x8 != 0 { // the flag bigtime: nanoseconds since the earliest 32-bit time
		changed = int64(be.Uint64(inode[48:])/1e9) + math.MinInt32
	}
	return &TopDirectory{UID: uid, GID: gid, Permissions: be.Uint16(inode[2:]) &^ modeType, Changed: changed}
}
