// Package ondisk answers the question "what is on this disk?". It only reads: even a read-only mount replays the
// journal, which is unsafe while another node has the disk.
package ondisk

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"uuid"
)

// A Kind is a format of data that some caller decides by.
type Kind string

// The values of the first four are part of the facts that nodes exchange for a verification.
const (
	Ext        Kind = "ext"
	XFS        Kind = "xfs"
	Btrfs      Kind = "btrfs"
	LVM        Kind = "lvm"
	Repository Kind = "repository" // found by repository.ContentOf, which knows the volume's layout
	BootRecord Kind = "boot record"
	Other      Kind = "other"
	Unknown    Kind = "" // not the same as blank: an application may use the raw disk
)

// Content is what a disk holds. Its zero value says that nothing is known.
type Content struct {
	Kind Kind
	Name string // for messages, such as "an XFS file system"
	// Blank means that the first MiB, where file systems and partition tables begin, was read and is all zeros.
	Blank bool
	// UUID and Bytes, the size that the data claims, are known for Ext, XFS, Btrfs and LVM only.
	UUID  string
	Bytes int64
	// NoFiles is known for Ext and XFS only. It comes from counters that may lag during a mount and after a crash.
	NoFiles bool
}

const (
	// HeadBytes is how much of a disk's start Identify needs to recognise every format.
	HeadBytes  = 0x10200
	blankBytes = 1 << 20
	ext64Bit   = 0x80 // in s_feature_incompat
)

var le, be = binary.LittleEndian, binary.BigEndian

// signatures are the markers that the users of a disk write near its start. Offsets are in bytes.
var signatures = []struct {
	off  int
	text string
	name string
	kind Kind
}{
	{0, "XFSB", "an XFS file system", XFS},
	{0, "hsqs", "a squashfs image", Other},
	{0, "LUKS\xba\xbe", "a LUKS container", Other},
	{0, "\xeb\x52\x90NTFS", "an NTFS file system", Other},
	{0, "\xc9\xc2\xd4\xc1", "an AIX physical volume (IPL record)", Other},
	{512, "LABELONE", "an LVM physical volume", LVM},
	{0, "LABELONE", "an LVM physical volume", LVM},
	{1024, "LABELONE", "an LVM physical volume", LVM},
	{1536, "LABELONE", "an LVM physical volume", LVM},
	{3584, "_LVM", "an AIX LVM physical volume", Other},
	{512, "EFI PART", "a GPT partition table", Other},
	{4096, "EFI PART", "a GPT partition table", Other},
	{1080, "\x53\xef", "an ext2, ext3 or ext4 file system", Ext},
	{4096 - 10, "SWAPSPACE2", "swap space", Other},
	{65536 - 10, "SWAPSPACE2", "swap space", Other},
	{4096 - 10, "SWAP-SPACE", "swap space", Other},
	{65536 + 64, "_BHRfS_M", "a btrfs file system", Btrfs},
	{0, "SBD_SBD_", "an SBD device", Other},
	{4096, "\xfc\x4e\x2b\xa9", "a Linux MD array member", Other},
	{0, "\xfc\x4e\x2b\xa9", "a Linux MD array member", Other},
	{0, "bcachefs", "a bcachefs file system", Other},
	{0x10000, "\x01\x16\x19\x70", "a GFS2 file system", Other},
	{0, "OCFSV2", "an OCFS2 file system", Other},
	{32769, "CD001", "an ISO 9660 image", Other},
	{82, "FAT32   ", "a FAT file system", Other},
	{54, "FAT16   ", "a FAT file system", Other},
	{54, "FAT12   ", "a FAT file system", Other},
	{0x400, "\x10\x20\xf5\xf2", "an F2FS file system", Other},
	{0x8000, "JFS1", "a JFS file system", Other},
	{0, "ORCLDISK", "an Oracle ASM disk", Other},
	{32, "ORCLDISK", "an Oracle ASM disk", Other},
	{65536 + 52, "ReIsEr", "a ReiserFS file system", Other},
}

// Read identifies a disk by its start. top is nil unless the disk has an ext or XFS file system whose top directory
// can be read.
func Read(path string) (c Content, top *TopDirectory, err error) {
	f, err := Open(path)
	if err != nil {
		return c, nil, err
	}
	defer f.Close()
	head := make([]byte, blankBytes)
	n, err := f.ReadAt(head, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return c, nil, err
	}
	switch c = Identify(head[:n], nil); c.Kind {
	case Ext:
		top = extTopDirectory(f, head[1024:])
	case XFS:
		top = xfsTopDirectory(f, head)
	}
	return c, top, nil
}

// Identify recognises the common formats in the first and the last bytes of a disk. Either may be short or missing.
func Identify(head, tail []byte) (c Content) {
	if len(head) < HeadBytes {
		head = append(bytes.Clone(head), make([]byte, HeadBytes-len(head))...)
	}
	for _, s := range signatures {
		if bytes.HasPrefix(head[s.off:], []byte(s.text)) {
			c.Kind, c.Name = s.kind, cmp.Or(c.Name, s.name)
			if s.kind != Other { // a leftover of another format must not hide a superblock
				c.parseSuperblock(head, s.off)
				break
			}
		}
	}
	if c.Kind != Unknown {
		return c
	}
	for off := 0; off+8 <= len(tail); off += 512 {
		if bytes.HasPrefix(tail[off:], []byte("EFI PART")) {
			return Content{Kind: Other, Name: "the copy of a GPT partition table"}
		}
		if le.Uint32(tail[off:]) == 0xa92b4efc || be.Uint32(tail[off:]) == 0xa92b4efc {
			return Content{Kind: Other, Name: "a Linux MD array member"}
		}
	}
	if head[510] == 0x55 && head[511] == 0xaa {
		return Content{Kind: BootRecord, Name: "a partition table or boot record"}
	}
	return Content{Blank: len(head) >= blankBytes && len(bytes.TrimLeft(head, "\x00")) == 0}
}

func (c *Content) parseSuperblock(head []byte, signatureAt int) {
	var size uint64
	switch c.Kind {
	case XFS:
		c.UUID, size = formatUUID(head[32:]), be.Uint64(head[8:])*uint64(be.Uint32(head[4:]))
		c.NoFiles = be.Uint64(head[128:])-be.Uint64(head[136:]) <= 3 // sb_icount - sb_ifree: the root, two for realtime
	case Ext:
		super := head[1024:]
		blocks := uint64(le.Uint32(super[4:]))
		if le.Uint32(super[0x60:])&ext64Bit != 0 {
			blocks |= uint64(le.Uint32(super[0x150:])) << 32
		}
		c.UUID, size = formatUUID(super[0x68:]), blocks<<(10+le.Uint32(super[0x18:]))
		c.NoFiles = le.Uint32(super)-le.Uint32(super[0x10:]) <= 11 // inodes in use: ten reserved ones and lost+found
	case Btrfs:
		c.UUID, size = formatUUID(head[0x10020:]), le.Uint64(head[0x100d1:])
	case LVM:
		label := head[signatureAt:]
		c.UUID, size = string(label[32:64]), le.Uint64(label[min(le.Uint32(label[20:]), 512)+32:])
	}
	c.Bytes = int64(min(size, 1<<62))
}

func formatUUID(b []byte) string { return uuid.UUID(b).String() }
