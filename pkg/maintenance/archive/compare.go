package archive

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/listing"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/target"
)

// ErrDifferent means that restored files do not match a list.
var ErrDifferent = errors.New("files differ from the image")

// Compare compares the files below a directory with a list (its text): kind, owner, mode, size, time, content, links, holes, ACLs, capabilities and other
// extended attributes. It reads the files themselves, not through tar.
func Compare(ctx context.Context, list io.Reader, dir string) error {
	var first []string
	count, buf := 0, make([]byte, 256<<10)
	tree, err := target.Open(dir)
	if err != nil {
		return err
	}
	defer tree.Close()
	for e, err := range listing.Entries(list) {
		if err != nil {
			return fmt.Errorf("the list cannot be read: %w", err)
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		what, err := differs(&e, tree, buf)
		if err != nil {
			what = err.Error()
		}
		if what == "" {
			continue
		}
		if count++; len(first) < 5 {
			first = append(first, fmt.Sprintf("%q: %s", e.Name, what))
		}
	}
	if count > 0 {
		return fmt.Errorf("%d %w: %s", count, ErrDifferent, strings.Join(first, "; "))
	}
	return nil
}

// differs describes how a file differs from its entry, or returns "" if it matches.
func differs(e *listing.Entry, tree *target.Tree, buf []byte) (string, error) {
	name := tree.Path(e.Name)
	info, err := os.Lstat(name)
	if err != nil {
		return "it is missing", nil
	}
	stat := info.Sys().(*syscall.Stat_t)
	kind := e.Kind
	switch kind {
	case listing.Sparse:
		kind = listing.File
	case listing.Hardlink:
		first, err := os.Lstat(tree.Path(e.Link))
		if err != nil || !os.SameFile(info, first) {
			return "it is not a hard link to " + e.Link, nil
		}
		return "", nil // the target has its own line
	}
	switch {
	case kindOf(info) != kind:
		return fmt.Sprintf("it is a %s instead of a %s", kindOf(info), kind), nil
	case int(stat.Uid) != e.UID || int(stat.Gid) != e.GID:
		return fmt.Sprintf("its owner is %d:%d instead of %d:%d", stat.Uid, stat.Gid, e.UID, e.GID), nil
	case kind != listing.Symlink && int64(stat.Mode)&0o7777 != e.Mode:
		return fmt.Sprintf("its mode is %04o instead of %04o", stat.Mode&0o7777, e.Mode), nil
	case !info.ModTime().Equal(e.Modified):
		return fmt.Sprintf("its time is %s instead of %s", info.ModTime().UTC(), e.Modified.UTC()), nil
	}
	switch kind {
	case listing.Symlink:
		if link, err := os.Readlink(name); err != nil || link != e.Link {
			return fmt.Sprintf("it points to %q instead of %q", link, e.Link), err
		}
	case listing.Character, listing.Block:
		if d := listing.Device(int64(unix.Major(uint64(stat.Rdev))), int64(unix.Minor(uint64(stat.Rdev)))); d != e.Size {
			return "it is another device", nil
		}
	case listing.File:
		if info.Size() != e.Size {
			return fmt.Sprintf("its size is %d instead of %d", info.Size(), e.Size), nil
		}
		digest, err := fileDigest(name, e.Kind == listing.Sparse, e.Size, buf)
		if err != nil || digest != e.Digest {
			return "its content is different", err
		}
	}
	if have, known, err := attributesOf(name, strings.Contains(e.Attributes, "security.selinux=")); err != nil || known && have != e.Attributes {
		return fmt.Sprintf("its extended attributes are %q instead of %q", have, e.Attributes), err
	}
	return "", nil
}

func kindOf(info os.FileInfo) listing.Kind {
	switch m := info.Mode(); {
	case m.IsRegular():
		return listing.File
	case m.IsDir():
		return listing.Directory
	case m&os.ModeSymlink != 0:
		return listing.Symlink
	case m&os.ModeCharDevice != 0:
		return listing.Character
	case m&os.ModeDevice != 0:
		return listing.Block
	case m&os.ModeNamedPipe != 0:
		return listing.FIFO
	}
	return "socket"
}

func fileDigest(name string, sparse bool, size int64, buf []byte) (string, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	if !sparse {
		_, err := io.CopyBuffer(struct{ io.Writer }{h}, struct{ io.Reader }{f}, buf)
		return hex.EncodeToString(h.Sum(nil)), err
	}
	d := listing.NewHoleDigest(h)
	for at := int64(0); at < size; {
		from, to := nextData(f, at, size)
		if err := d.SkipTo(from); err != nil {
			return "", err
		}
		for from < to {
			n, err := f.ReadAt(buf[:min(int64(len(buf)), to-from)], from)
			if n == 0 {
				return "", errors.Join(err, io.ErrUnexpectedEOF)
			}
			d.Add(buf[:n])
			from += int64(n)
		}
		at = to
	}
	return hex.EncodeToString(d.Sum(size)), nil
}
