package archive

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func write(t testing.TB, path, content string) {
	t.Helper()
	must(t, os.WriteFile(path, []byte(content), 0o644))
}

// acl encodes an ACL in the kernel's format: tag, permissions, and user or group.
func acl(entries ...[3]uint32) []byte {
	b := binary.LittleEndian.AppendUint32(nil, 2)
	for _, e := range entries {
		b = binary.LittleEndian.AppendUint16(b, uint16(e[0]))
		b = binary.LittleEndian.AppendUint16(b, uint16(e[1]))
		b = binary.LittleEndian.AppendUint32(b, e[2])
	}
	return b
}

const nobody = 1<<32 - 1

// makeTree creates every kind of file that a backup must restore.
func makeTree(t testing.TB, dir string) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("needs root, for owners and devices")
	}
	r := rand.New(rand.NewPCG(1, 2))
	random := func(n int) string {
		b := make([]byte, n)
		for i := range b {
			b[i] = byte(r.Uint32())
		}
		return string(b)
	}
	long := strings.Repeat("long-name-", 25)
	in := func(name string) string { return filepath.Join(dir, name) }
	must(t, os.MkdirAll(in("etc/empty"), 0o755), os.MkdirAll(in(long+"/"+long), 0o755))
	write(t, in("etc/hosts"), "127.0.0.1 localhost\n")
	write(t, in("etc/none"), "")
	write(t, in("etc/data"), random(300_001))
	write(t, in("etc/program"), random(70_000))
	write(t, in(long+"/"+long+"/"+long), "a path of 750 bytes")
	write(t, in("\xff\xfe latin \xe4"), "not UTF-8")
	write(t, in("line\nbreak\ttab\"quote\\ -"), "signs")
	write(t, in("-"), "a dash")
	write(t, in("grüße 日本"), "UTF-8")
	must(t, os.Link(in("etc/hosts"), in("etc/second name")), os.Symlink("hosts", in("etc/link")), os.Symlink("/no\nwhere", in("etc/broken")))
	must(t, syscall.Mkfifo(in("fifo"), 0o620), syscall.Mknod(in("null"), syscall.S_IFCHR|0o666, int(unix.Mkdev(1, 3))), syscall.Mknod(in("disk"), syscall.S_IFBLK|0o600, int(unix.Mkdev(259, 300))))

	for name, pieces := range map[string][]int64{"holes": {0, 5 << 20, 5<<20 + 8192, 200 << 20}, "only hole": {}, "end": {64<<20 - 5}} {
		f, err := os.Create(in(name))
		must(t, err)
		for _, at := range pieces {
			_, err := f.WriteAt([]byte(random(5000)), at)
			must(t, err)
		}
		if name != "end" {
			must(t, f.Truncate(9<<30))
		}
		must(t, f.Close())
	}
	must(t,
		unix.Lsetxattr(in("etc/hosts"), "user.a=b%c", []byte("a\x00b\n\xff"), 0),
		unix.Lsetxattr(in("etc"), "user.directory", nil, 0),
		unix.Lsetxattr(in("etc/hosts"), "system.posix_acl_access", acl([3]uint32{1, 6, nobody}, [3]uint32{2, 4, 4711}, [3]uint32{2, 6, 0}, [3]uint32{4, 4, nobody}, [3]uint32{8, 4, 5}, [3]uint32{16, 6, nobody}, [3]uint32{32, 4, nobody}), 0),
		unix.Lsetxattr(in("etc"), "system.posix_acl_default", acl([3]uint32{1, 7, nobody}, [3]uint32{2, 5, 4711}, [3]uint32{4, 5, nobody}, [3]uint32{16, 5, nobody}, [3]uint32{32, 0, nobody}), 0),
		unix.Lsetxattr(in("etc/none"), "security.selinux", []byte("system_u:object_r:etc_t:s0\x00"), 0),
		os.Lchown(in("etc/program"), 4711, 2_000_000_001),
		os.Lchown(in("etc/link"), 5, 6),
		os.Chmod(in("etc/program"), 0o6755|fs.ModeSetuid|fs.ModeSetgid),
		unix.Lsetxattr(in("etc/program"), "security.capability", []byte("\x01\x00\x00\x02\x00\x20\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"), 0),
		os.Chmod(in("etc/empty"), 0o700|fs.ModeSticky),
		os.Chtimes(in("etc/data"), time.Time{}, time.Date(1999, 12, 31, 23, 59, 59, 123456789, time.UTC)),
		os.Chtimes(in("etc/none"), time.Time{}, time.Date(2040, 1, 1, 0, 0, 0, 0, time.UTC)),
	)
}

// sameTrees compares two trees using only system calls.
func sameTrees(t testing.TB, want, have string) {
	t.Helper()
	count := func(dir string) (names []string) {
		must(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			names = append(names, strings.TrimPrefix(path, dir))
			return err
		}))
		return names
	}
	names := count(want)
	if other := count(have); !slices.Equal(names, other) {
		t.Fatalf("%d names instead of %d:\n%q\n%q", len(other), len(names), other, names)
	}
	inodes := map[uint64]uint64{}
	for _, n := range names {
		a, b := describe(t, want+n), describe(t, have+n)
		if a.text != b.text {
			t.Errorf("%q:\nwant %s\nhave %s", n, a.text, b.text)
		}
		if first, seen := inodes[a.inode]; seen && first != b.inode {
			t.Errorf("%q is not the same file as before", n)
		}
		inodes[a.inode] = b.inode
		if b.blocks > a.blocks+64 {
			t.Errorf("%q has %d blocks instead of %d", n, b.blocks, a.blocks)
		}
	}
}

type described struct {
	text   string
	inode  uint64
	blocks int64
}

func describe(t testing.TB, path string) described {
	t.Helper()
	var s syscall.Stat_t
	must(t, syscall.Lstat(path, &s))
	size := s.Size
	if s.Mode&syscall.S_IFMT == syscall.S_IFDIR {
		size = 0
	}
	out := fmt.Sprintf("mode %o, owner %d:%d, size %d, links %d, device %d, time %d", s.Mode, s.Uid, s.Gid, size, s.Nlink, s.Rdev, s.Mtim.Sec)
	buf := make([]byte, 4096)
	n, err := unix.Llistxattr(path, buf)
	must(t, err)
	attributes := strings.Split(string(buf[:n]), "\x00")
	slices.Sort(attributes)
	for _, a := range attributes {
		if a != "" {
			value := make([]byte, 4096)
			n, err := unix.Lgetxattr(path, a, value)
			must(t, err)
			out += fmt.Sprintf(", %s=%q", a, value[:n])
		}
	}
	switch s.Mode & syscall.S_IFMT {
	case syscall.S_IFLNK:
		link, err := os.Readlink(path)
		must(t, err)
		out += ", to " + link
	case syscall.S_IFREG:
		out += ", content " + content(t, path)
	}
	return described{out, s.Ino, s.Blocks}
}

// content returns the non-zero parts of a file.
func content(t testing.TB, path string) string {
	f, err := os.Open(path)
	must(t, err)
	defer f.Close()
	info, err := f.Stat()
	must(t, err)
	var out bytes.Buffer
	for at := int64(0); at < info.Size(); {
		from, err := unix.Seek(int(f.Fd()), at, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			break
		}
		must(t, err)
		to, err := unix.Seek(int(f.Fd()), from, unix.SEEK_HOLE)
		must(t, err)
		b := make([]byte, to-from)
		_, err = f.ReadAt(b, from)
		must(t, err)
		for i := 0; i < len(b); i += 4096 {
			if page := b[i:min(len(b), i+4096)]; len(bytes.Trim(page, "\x00")) > 0 {
				fmt.Fprintf(&out, "%d:%q ", from+int64(i), page)
			}
		}
		at = to
	}
	return out.String()
}
