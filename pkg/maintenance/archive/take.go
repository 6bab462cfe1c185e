package archive

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/klauspost/compress/gzip"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/listing"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// counterFile holds the highest number assigned to an image of a subject.
const counterFile = "counter"

// Take creates an image of a source. It writes the image, reads it back from the disk, and compares the two. On any
// failure it removes the image and returns the cause. A Files source never includes the store itself.
func (s *Store) Take(ctx context.Context, about catalog.About, source Source, o Options) (catalog.Image, error) {
	if f, ok := source.(Files); ok {
		about.Root = f.Root
		if local := s.at.path("."); local != "" {
			f.Without = append(slices.Clip(f.Without), local)
			source = f
		}
	}
	in, err := s.Begin(about, o)
	if err != nil {
		return catalog.Image{}, err
	}
	defer in.Abandon()
	sum, err := Pack(ctx, source, in, in.List(), o)
	if err != nil {
		return catalog.Image{}, in.Explain(err)
	}
	return in.Keep(ctx, sum)
}

// Mounted reports whether other local programs can write into the store, as TakeFile requires.
func (s *Store) Mounted() bool { return s.at.path(".") != "" }

// TakeFile creates an image with a program that writes the file itself, as mksysb and savevg do. write runs the
// program. The image is not compressed.
func (s *Store) TakeFile(ctx context.Context, about catalog.About, write func(ctx context.Context, path string) (catalog.Report, error), o Options) (catalog.Image, error) {
	if len(o.Recipients) > 0 {
		return catalog.Image{}, fmt.Errorf("%s would write into the store unencrypted: name a directory with SCRATCH", about.Format)
	}
	o.Compression, o.Opaque = catalog.Plain, true
	in, err := s.Begin(about, o)
	if err != nil {
		return catalog.Image{}, err
	}
	defer in.Abandon()
	path := s.at.path(in.dir + "/" + in.made.File())
	if path == "" {
		return catalog.Image{}, fmt.Errorf("%s can write only into a directory of this machine, not to %s", about.Format, s.at)
	}
	report, err := write(ctx, path)
	if err != nil {
		return catalog.Image{}, in.Explain(err)
	}
	sum, err := Pack(ctx, written{path, report}, io.Discard, in.List(), o)
	if err != nil {
		return catalog.Image{}, err
	}
	return in.Keep(ctx, sum)
}

// written is a file that a program has written.
type written struct {
	path   string
	report catalog.Report
}

func (w written) Stream(_ context.Context, out io.Writer) (catalog.Report, error) {
	f, err := os.OpenFile(w.path, os.O_RDWR, 0)
	if err != nil {
		return catalog.Report{}, err
	}
	defer f.Close()
	if err := errors.Join(f.Chmod(0o600), f.Sync()); err != nil {
		return catalog.Report{}, err
	}
	_, err = io.Copy(out, struct{ io.Reader }{f})
	return w.report, err
}

// An Incoming is an image that is being written. It is incomplete until Keep has returned.
type Incoming struct {
	store  *Store
	made   catalog.Image
	dir    string
	image  file
	size   int64 // bytes written so far
	list   file
	digest hash.Hash // of the list's file
	sealed hash.Hash // of an encrypted image, which cannot be verified otherwise
	unlock func()
	o      Options
	done   bool
}

// Begin reserves a number and creates the files of an image. Pass the image from Pack to Write. Always call Abandon at
// the end.
func (s *Store) Begin(about catalog.About, o Options) (*Incoming, error) {
	if err := errors.Join(about.CheckName(), checkFormat(about), s.Writable()); err != nil {
		return nil, err
	}
	o.Compression = cmp.Or(o.Compression, catalog.Plain)
	if about.Begun.IsZero() {
		about.Begun = time.Now().UTC()
	}
	in := &Incoming{store: s, made: catalog.Image{About: about, State: backup.Incomplete, Compression: o.Compression, Opaque: o.Opaque}, o: o, digest: sha256.New(), unlock: func() {}}
	if in.made.Encrypted = o.Encrypted || len(o.Recipients) > 0; in.made.Encrypted {
		in.sealed = sha256.New()
	}
	if err := in.reserve(); err != nil {
		return nil, in.Explain(err)
	}
	var err error
	if in.image, err = s.at.create(in.dir + "/" + in.made.File()); err == nil {
		in.list, err = s.at.create(in.dir + "/" + in.made.ListName())
	}
	if err != nil {
		in.Abandon()
		return nil, in.Explain(err)
	}
	return in, nil
}

// reserve creates the directory for a number that no image has had before.
func (in *Incoming) reserve() error {
	at, subject := in.store.at, in.made.Subject.String()
	tries := 100 // others may take a number at the same time
	if in.o.Number != 0 {
		tries = 1
	}
	for range tries {
		number, err := in.store.highest(in.made.Subject)
		if err != nil {
			return err
		}
		in.made.Number = cmp.Or(in.o.Number, max(number, in.o.Above)+1)
		in.dir = incompleteDir(in.made.Ref())
		if err = at.mkdir(in.dir); errors.Is(err, fs.ErrExist) {
			continue
		}
		if err != nil {
			return err
		}
		if in.store.exists(in.made.Ref()) { // another writer took the number and finished before our mkdir
			if err := at.removeAll(in.dir); err != nil {
				return err
			}
			continue
		}
		in.unlock, _ = at.lock(in.dir+"/"+lockName, true)
		if err := at.write(subject+"/"+counterFile, strconv.AppendUint(nil, max(number, in.made.Number), 10)); err != nil {
			in.Abandon()
			return err
		}
		return nil
	}
	return fmt.Errorf("no number is free for an image of %s", subject)
}

// Count records that another store has assigned a number to an image, and returns the highest number known here.
func (s *Store) Count(r catalog.Ref) (uint64, error) {
	if err := errors.Join(r.CheckName(), s.Writable()); err != nil {
		return 0, err
	}
	number, err := s.highest(r.Subject)
	if err != nil || number >= r.Number {
		return number, err
	}
	if err := s.at.mkdir(r.Subject.String()); err != nil && !errors.Is(err, fs.ErrExist) {
		return 0, err
	}
	return r.Number, s.at.write(r.Subject.String()+"/"+counterFile, strconv.AppendUint(nil, r.Number, 10))
}

// highest returns the highest number that any image of the subject has had.
func (s *Store) highest(subject catalog.Subject) (uint64, error) {
	number := uint64(0)
	data, err := s.at.read(subject.String() + "/" + counterFile)
	if err == nil {
		number, err = strconv.ParseUint(strings.TrimSpace(string(data)), 10, 64)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, fmt.Errorf("the counter of %s cannot be read: %w", subject, err)
	}
	entries, err := s.at.list(subject.String())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, err
	}
	for _, e := range entries {
		if n, err := strconv.ParseUint(strings.TrimSuffix(e.Name(), incomplete), 10, 64); err == nil {
			number = max(number, n)
		}
	}
	return number, nil
}

// Ref returns the name that the image will have.
func (in *Incoming) Ref() catalog.Ref { return in.made.Ref() }

func (in *Incoming) Write(p []byte) (int, error) {
	n, err := in.image.Write(p)
	in.size += int64(n)
	if in.sealed != nil {
		in.sealed.Write(p[:n])
	}
	return n, err
}

// List returns the writer for the list that Pack produces.
func (in *Incoming) List() io.Writer { return io.MultiWriter(in.list, in.digest) }

// Explain adds the sizes to an error that was caused by a full store.
func (in *Incoming) Explain(err error) error {
	if !durable.IsFull(err) {
		return err
	}
	return fmt.Errorf("%w: %s had no room after %d MiB of the image: %w", catalog.ErrFull, in.store.at, in.size>>20, err)
}

// Keep commits the image: it flushes it, reads it back from the disk, compares it with the sum and the list, and gives
// it its final name.
func (in *Incoming) Keep(ctx context.Context, sum catalog.Sum) (catalog.Image, error) {
	if err := errors.Join(in.image.Sync(), in.image.Close(), in.list.Sync(), in.list.Close()); err != nil {
		return catalog.Image{}, in.Explain(err)
	}
	i, at := &in.made, in.store.at
	i.Written = time.Now().UTC()
	i.Sum, i.ListSHA256 = sum, hex.EncodeToString(in.digest.Sum(nil))
	if i.Encrypted {
		i.SHA256, i.Sum.Report = hex.EncodeToString(in.sealed.Sum(nil)), catalog.Report{Changed: sum.Report.Changed} // the rest of the report contains file names
	}
	var err error
	if i.SHA256, err = in.store.readBack(ctx, in.dir, *i, in.o); err != nil {
		return catalog.Image{}, fmt.Errorf("image %s was not read back as it was written: %w", i.Ref(), err)
	}
	i.Checked, i.State = time.Now().UTC(), backup.Good
	if err := in.compareWithLast(); err != nil {
		return catalog.Image{}, err
	}
	if err := in.store.describe(in.dir, i); err != nil {
		return catalog.Image{}, in.Explain(err)
	}
	if err := ctx.Err(); err != nil { // cancelled: the image is no longer wanted
		return catalog.Image{}, context.Cause(ctx)
	}
	if err := at.sync(in.dir); err != nil {
		return catalog.Image{}, err
	}
	if err := at.rename(in.dir, i.String()); err != nil {
		return catalog.Image{}, err
	}
	in.done = true
	in.unlock()
	i.Sum.Report = sum.Report
	return *i, at.sync(i.Subject.String())
}

// compareWithLast records how much has changed since the previous good image.
func (in *Incoming) compareWithLast() error {
	images, err := in.store.Images(in.made.Subject)
	if err != nil || in.made.Opaque || in.made.Encrypted {
		return err
	}
	for _, last := range slices.Backward(images) {
		if !last.State.Counts() || last.Collapsed() || last.Opaque || last.Encrypted || last.Root != in.made.Root || last.Number > in.made.Number {
			continue
		}
		older, err := in.store.openList(last.String())
		if err != nil {
			return nil // the check of that image will report it
		}
		defer older.Close()
		newer, err := in.store.openList(in.dir)
		if err != nil {
			return err
		}
		defer newer.Close()
		if changes, err := listing.Changes(older, newer, last.Sum.Files); err == nil {
			in.made.Before, in.made.Changes = last.Sum.Files, changes
		}
		return nil
	}
	return nil
}

// A packedList is the text of a list.gz.
type packedList struct {
	*gzip.Reader
	file io.Closer
}

func (p packedList) Close() error { return p.file.Close() }

func (s *Store) openList(dir string) (io.ReadCloser, error) {
	f, err := s.at.open(dir + "/" + listFile)
	if err != nil {
		return nil, err
	}
	text, err := gzip.NewReader(f)
	if err != nil {
		f.Close()
		return nil, err
	}
	return packedList{text, f}, nil
}

// Abandon removes an image that was not kept. After Keep has succeeded it does nothing.
func (in *Incoming) Abandon() {
	if in.done {
		return
	}
	in.done = true
	for _, f := range []file{in.image, in.list} {
		if f != nil {
			f.Close()
		}
	}
	// A concurrent listing of the store may recreate the lock file. Prune removes any leftovers after a day.
	for range 3 {
		if in.store.at.removeAll(in.dir) == nil {
			break
		}
	}
	in.unlock()
}
