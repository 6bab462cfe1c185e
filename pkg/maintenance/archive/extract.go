package archive

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/big"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/listing"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/target"
)

// ErrPartial means that a restore has written only some of the files.
var ErrPartial = errors.New("restored only in part")

const (
	namedMost  = 10      // how many warnings and failures are reported individually
	failedMost = 100_000 // a restore aborts after this many failures
)

// An extraction writes the files of an archive. It follows the list, which has been verified: a file gets its final
// name only if it matches the list, so the store cannot slip anything in after the image was checked.
type extraction struct {
	image  catalog.Image
	list   *catalogue
	chosen selection
	tree   *target.Tree
	out    *catalog.Restored
	empty  bool // the directory had no files
	last   int  // the position of the last selected entry

	at      int
	above   []ancestor // the listed directories that lead to the current entry
	changed big.Int    // one bit, by position, for each directory whose time is set at the end
	file    *target.File
	refusal error // why the current file cannot be written

	warnings int
	failures []string
	failed   map[[8]byte]bool // by nameKey
}

type ancestor struct {
	name string
	at   int
	meta target.Meta
}

func (x *extraction) close() {
	if x == nil {
		return
	}
	x.list.close()
	if x.tree != nil {
		x.tree.Close()
	}
}

// errDone stops reading after the last selected entry.
var errDone = errors.New("done")

var errHopeless = errors.New("too many files have failed")

func (x *extraction) run(ctx context.Context, packed io.Reader) error {
	from := &fetch{ctx: ctx, r: packed}
	err := x.unpack(from)
	if x.file != nil {
		x.file.Discard()
	}
	switch {
	case errors.Is(err, errDone):
		err = nil
	case from.failed != nil:
		err = from.failed
	case !errors.Is(err, errHopeless):
		err = fmt.Errorf("%w: %w", catalog.ErrDamaged, cmp.Or(err, listing.ErrCut))
	}
	if err == nil {
		err = x.list.each(func(at int, e *listing.Entry) error {
			if x.changed.Bit(at) == 1 {
				x.fail(e, x.tree.Finish(e.Name, metaOf(e, nil)))
			}
			return context.Cause(ctx)
		})
	}
	if more := x.warnings - namedMost; more > 0 {
		x.out.Warnings = append(x.out.Warnings, fmt.Sprintf("and %d more warnings", more))
	}
	if more := len(x.failed) - namedMost; more > 0 {
		x.failures = append(x.failures, fmt.Sprintf("and %d more", more))
	}
	if len(x.failures) > 0 {
		err = errors.Join(err, fmt.Errorf("these are missing: %s", strings.Join(x.failures, "; ")))
	}
	if err != nil {
		return fmt.Errorf("image %s was %w (%d files and directories): %w. Each file is either whole or as it was before. "+
			"To finish, repeat the command with OVERWRITE=yes", x.image, ErrPartial, x.out.Entries, err)
	}
	return nil
}

func (x *extraction) unpack(from io.Reader) error {
	packed, err := x.list.key.Decrypt(from)
	if err != nil {
		return err
	}
	content, err := decompress(x.image.Compression, packed)
	if err != nil {
		return err
	}
	defer content.Close()
	next, stop, err := x.list.lines()
	if err != nil {
		return err
	}
	defer stop()
	var want []byte
	var listed listing.Entry
	var attributes map[string][]byte
	l := listing.New(func(line []byte) error {
		if !bytes.Equal(bytes.TrimSuffix(line, []byte("\n")), want) {
			return fmt.Errorf("%s is not what was read from the source", nameIn(want))
		}
		return x.place(&listed, metaOf(&listed, attributes))
	}, func(int64) {})
	l.Begin = func(values map[string][]byte) (_ io.WriterAt, err error) {
		if want, err, _ = next(); err == nil {
			listed, err = listing.ParseLine(string(want))
		}
		if attributes, x.refusal = values, nil; err != nil || listed.Kind != listing.File && listed.Kind != listing.Sparse || !x.chosen.has(listed.Name) {
			return nil, err
		}
		x.file, x.refusal = x.tree.Create(listed.Name)
		return x, nil
	}
	return l.List(content, false)
}

// WriteAt receives the content of the current file. A file that cannot be written must not abort the restore of the
// others.
func (x *extraction) WriteAt(p []byte, at int64) (int, error) {
	if x.refusal == nil {
		_, x.refusal = x.file.WriteAt(p, at)
	}
	return len(p), nil
}

func metaOf(e *listing.Entry, attributes map[string][]byte) target.Meta {
	return target.Meta{UID: e.UID, GID: e.GID, Mode: uint32(e.Mode), Modified: e.Modified, Attributes: attributes}
}

// place restores an entry whose content has been read and verified.
func (x *extraction) place(e *listing.Entry, m target.Meta) error {
	if e.Kind == listing.Directory {
		name := rooted(e.Name)
		for len(x.above) > 0 && !below(name, x.above[len(x.above)-1].name) {
			x.above = x.above[:len(x.above)-1]
		}
		x.above = append(x.above, ancestor{name, x.at, m})
	}
	if x.chosen.has(e.Name) && !x.fail(e, x.create(e, m)) {
		if x.out.Entries++; e.Kind == listing.File || e.Kind == listing.Sparse {
			x.out.Size += e.Size
		}
	}
	switch x.at++; {
	case x.at > x.last:
		return errDone
	case len(x.failed) >= failedMost:
		return errHopeless
	}
	return nil
}

var nodeKinds = map[listing.Kind]uint32{listing.Character: syscall.S_IFCHR, listing.Block: syscall.S_IFBLK, listing.FIFO: syscall.S_IFIFO}

func (x *extraction) create(e *listing.Entry, m target.Meta) error {
	switch e.Kind {
	case listing.Directory:
		changed, err := x.tree.Directory(e.Name, m)
		if changed {
			x.changed.SetBit(&x.changed, x.at, 1)
		}
		return err
	case listing.Symlink:
		return x.tree.Symlink(e.Name, e.Link, m)
	case listing.Hardlink:
		if x.failed[nameKey(e.Link)] {
			return errors.New("it is a hard link to a file that was not restored")
		}
		return x.tree.Link(e.Name, e.Link, e.UID)
	case listing.File, listing.Sparse:
		f := x.file
		if x.file = nil; x.refusal == nil && e.Kind == listing.Sparse {
			x.refusal = f.Truncate(e.Size)
		}
		if x.refusal == nil {
			return f.Commit(m)
		}
		if f != nil {
			f.Discard()
		}
		return x.refusal
	}
	return x.tree.Node(e.Name, nodeKinds[e.Kind], uint32(e.Size>>32), uint32(e.Size), m)
}

// fail records that an entry could not be restored, if err is not nil.
func (x *extraction) fail(e *listing.Entry, err error) bool {
	if err == nil {
		return false
	}
	if x.failed == nil {
		x.failed = map[[8]byte]bool{}
	}
	if x.failed[nameKey(e.Name)] = true; len(x.failures) < namedMost {
		x.failures = append(x.failures, fmt.Sprintf("%s (%v)", x.tree.Shown(e.Name), err))
	}
	return true
}

func (x *extraction) warn(text string) {
	if x.warnings++; x.warnings <= namedMost {
		x.out.Warnings = append(x.out.Warnings, text)
	}
}

// parent returns the original metadata of a missing directory above a selected file.
func (x *extraction) parent(name string) target.Meta {
	name = rooted(name)
	for _, a := range x.above {
		if a.name == name {
			x.changed.SetBit(&x.changed, a.at, 1)
			return a.meta
		}
	}
	if p, known := x.image.Sum.Parents[parentKey(name)]; known {
		return target.Meta{UID: p.UID, GID: p.GID, Mode: p.Mode}
	}
	m := target.Meta{UID: os.Geteuid(), GID: os.Getegid(), Mode: 0o755}
	if !x.tree.Private() {
		m.Mode = 0o700
		x.warn(x.tree.Shown(name) + ": the image does not say whose this directory was, so it is closed to others. Set its owner and mode")
	}
	return m
}

// parentsMost is the maximum number of parents in an image's record.
const parentsMost = 1000

// parents collects the parent directories that are missing from an archive of local files.
type parents struct {
	root  string
	top   string // the last entry whose directory is not in the archive
	found map[string]catalog.Parent
}

func (p *parents) see(e *listing.Entry) {
	name := rooted(e.Name)
	if p.top != "" && below(name, p.top) {
		return
	}
	p.top = name
	for dir := path.Dir(name); dir != "/" && len(p.found) < parentsMost; dir = path.Dir(dir) {
		full := filepath.Join(p.root, dir) + "/."
		info, err := os.Stat(full)
		if err != nil {
			continue
		}
		stat := info.Sys().(*syscall.Stat_t)
		mode := stat.Mode & 0o7777
		if attributes, _, _ := attributesOf(full, false); strings.Contains(attributes, "system.posix_acl_access=") {
			mode &^= 0o070 // these bits are the ACL's mask, which may exceed the group's rights
		}
		p.found[parentKey(dir)] = catalog.Parent{UID: int(stat.Uid), GID: int(stat.Gid), Mode: mode}
	}
}

// parentKey returns a substitute for a name, because the record is not encrypted.
func parentKey(name string) string { return fmt.Sprintf("%x", nameKey(name)) }

func nameKey(name string) [8]byte {
	sum := sha256.Sum256([]byte(rooted(name)))
	return [8]byte(sum[:])
}
