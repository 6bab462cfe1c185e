package collect

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/verify"
)

// UsesOf lists what is mounted now, and what the system mounts at boot, from a device or on a directory. The device
// may be empty. A table that cannot be read lists nothing.
func UsesOf(ctx context.Context, device, point string) (now, atBoot []verify.Mount) {
	table, _ := mounts()
	mounted := map[string]bool{}
	for _, m := range table {
		mounted[m.Point] = true
	}
	number, uuid, target := DeviceNumber(device), FileSystemOn(device), realPoint(point, mounted)
	uses := func(m verify.Mount) bool {
		source := strings.ReplaceAll(m.Source, `"`, "")
		local := strings.HasPrefix(source, "/dev/") || strings.Contains(source, "=") // others may be on a server that hangs
		return filepath.Clean(m.Point) == point || m.Point == target || device != "" && source == device ||
			uuid != "" && source == "UUID="+uuid || number != "" && local && DeviceNumber(source) == number
	}
	for _, m := range table {
		if uses(m) {
			now = append(now, m)
		}
	}
	l := &looker{facts: &verify.Facts{}}
	_ = lookBootTable(ctx, l)
	for _, m := range l.facts.Boot {
		if m.Auto && uses(m) {
			atBoot = append(atBoot, m)
		}
	}
	return now, atBoot
}

// Emptiness reads the start of a device. blank means that its first MiB, where file systems and partition tables begin,
// is all zeros. fresh means that it has an ext or XFS file system that seems to have no files; the superblock's
// counters may lag while it is mounted and after a crash.
func Emptiness(device string) (blank, fresh bool) {
	f, err := os.Open(device)
	if err != nil {
		return false, false
	}
	defer f.Close()
	head := make([]byte, 1<<20)
	if _, err := io.ReadFull(f, head); err != nil {
		return false, false
	}
	le, be, ext := binary.LittleEndian, binary.BigEndian, head[1024:]
	switch {
	case bytes.HasPrefix(head, []byte("XFSB")): // sb_icount - sb_ifree: the root and two inodes for realtime data
		return false, be.Uint64(head[128:])-be.Uint64(head[136:]) <= 3
	case le.Uint16(ext[0x38:]) == 0xef53: // s_inodes_count - s_free_inodes_count: ten reserved ones and lost+found
		return false, le.Uint32(ext)-le.Uint32(ext[0x10:]) <= 11
	}
	return len(bytes.Trim(head, "\x00")) == 0, false
}
