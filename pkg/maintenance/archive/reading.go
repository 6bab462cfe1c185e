package archive

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"iter"
	"os"

	"github.com/klauspost/compress/gzip"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/listing"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// A Reading is an image opened from a store. Its signature has been checked, but its two streams have not.
type Reading struct {
	Image  catalog.Image
	List   io.Reader // list.gz
	Packed io.Reader // the image as stored
	close  []func()
}

// A Readable opens images and marks damaged ones, as a Store does.
type Readable interface {
	Read(r catalog.Ref) (*Reading, error)
	Check(ctx context.Context, r catalog.Ref, o Options) (catalog.Image, error)
}

// OnClose registers a function for Close to call.
func (r *Reading) OnClose(f func()) { r.close = append(r.close, f) }

// Close releases the image.
func (r *Reading) Close() {
	for _, f := range r.close {
		f()
	}
}

// ErrMarked means that an image was found damaged earlier.
var ErrMarked error = problem.ImageMarked

// Read opens an image that is not known to be damaged. The image is not deleted before Close.
func (s *Store) Read(r catalog.Ref) (*Reading, error) {
	if err := r.CheckName(); err != nil {
		return nil, err
	}
	unlock, _ := s.at.lock(r.String()+"/"+lockName, false)
	out := &Reading{close: []func(){unlock}}
	if err := s.fill(out, r); err != nil {
		out.Close()
		return nil, err
	}
	return out, nil
}

func (s *Store) fill(out *Reading, r catalog.Ref) (err error) {
	i := &out.Image
	if *i, err = s.Image(r); err != nil {
		return err
	}
	if !i.State.Counts() && i.State != backup.Unknown {
		return fmt.Errorf("image %s %w: %s. If you have repaired it, run: clmgr verify image %s", r, ErrMarked, i.Reason, r)
	}
	if err := s.checkTexts(i); err != nil {
		return err
	}
	if !i.Signed && i.Mark.Inherited {
		others, err := s.Images(r.Subject)
		if err != nil {
			return err
		}
		for _, o := range others {
			i.Mark.Expected = i.Mark.Expected || o.Number == r.Number && o.Mark.Expected
		}
	}
	list, err := s.at.open(r.String() + "/" + i.ListName())
	if err != nil {
		return lacking(err)
	}
	out.OnClose(func() { list.Close() })
	image, err := s.at.open(r.String() + "/" + i.File())
	if err != nil {
		return lacking(err)
	}
	out.OnClose(func() { image.Close() })
	out.List, out.Packed = list, image
	return nil
}

// Guard makes both streams return an error instead of EOF if they differ from what was written.
func (r *Reading) Guard() {
	if r.Image.ListSHA256 != "" { // older versions recorded only the digest of the list's text
		r.List = &guarded{r.List, sha256.New(), r.Image.ListSHA256, r.Image.ListName()}
	}
	r.Packed = &guarded{r.Packed, sha256.New(), r.Image.SHA256, r.Image.File()}
}

type guarded struct {
	r          io.Reader
	sum        hash.Hash
	want, name string
}

func (g *guarded) Read(p []byte) (int, error) {
	n, err := g.r.Read(p)
	g.sum.Write(p[:n])
	if errors.Is(err, io.EOF) && hex.EncodeToString(g.sum.Sum(nil)) != g.want {
		return n, fmt.Errorf("%w: the SHA-256 digest of %s has changed", catalog.ErrDamaged, g.name)
	}
	return n, err
}

// A fetch remembers why a store could not be read, because the decoders above it would report that as bad data.
type fetch struct {
	ctx    context.Context
	r      io.Reader
	failed error
}

func (f *fetch) Read(p []byte) (n int, err error) {
	if err = context.Cause(f.ctx); err == nil {
		n, err = f.r.Read(p)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		f.failed = err
	}
	return n, err
}

// drain reads a stream to its end.
func drain(ctx context.Context, r io.Reader) error {
	_, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, &fetch{ctx: ctx, r: r}, make([]byte, 256<<10))
	return err
}

// A catalogue is a private, verified copy of an image's list. A restore reads it several times. A long list is kept in
// a file in its stored form, so that the names in an encrypted image never reach a disk.
type catalogue struct {
	*io.SectionReader
	file *os.File
	key  *Identity
}

// smallList is the size up to which a list stays in memory.
const smallList = 2 << 20

// loadCatalogue reads a list to its end. key is nil unless the image is encrypted.
func loadCatalogue(ctx context.Context, r *Reading, key *Identity) (*catalogue, error) {
	from := &fetch{ctx: ctx, r: r.List}
	head, err := io.ReadAll(io.LimitReader(from, smallList))
	if err != nil {
		return nil, err
	}
	c := &catalogue{SectionReader: io.NewSectionReader(bytes.NewReader(head), 0, int64(len(head))), key: key}
	if len(head) == smallList {
		err = c.spill(io.MultiReader(bytes.NewReader(head), from))
	}
	if err == nil {
		err = c.verify(r.Image.Sum.List)
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func (c *catalogue) spill(r io.Reader) (err error) {
	best, most := os.TempDir(), int64(0)
	for _, dir := range []string{best, "/var/tmp"} {
		if free, err := freeBytes(dir); err == nil && free > most {
			best, most = dir, free
		}
	}
	if c.file, err = os.CreateTemp(best, "holdfast-list-*"); err != nil {
		return err
	}
	if err := os.Remove(c.file.Name()); err != nil {
		return err
	}
	n, err := io.Copy(c.file, r)
	c.SectionReader = io.NewSectionReader(c.file, 0, n)
	return err
}

func (c *catalogue) verify(want string) error {
	sum := sha256.New()
	text, err := c.text()
	if err == nil {
		_, err = io.Copy(sum, text)
	}
	switch {
	case errors.Is(err, ErrKey):
		return err
	case err != nil:
		return fmt.Errorf("%w: its list cannot be read: %w", catalog.ErrDamaged, err)
	case hex.EncodeToString(sum.Sum(nil)) != want:
		return fmt.Errorf("%w: its list is not the one that was made when the source was read", catalog.ErrDamaged)
	}
	return nil
}

func (c *catalogue) text() (io.Reader, error) {
	packed, err := c.key.Decrypt(io.NewSectionReader(c, 0, c.Size()))
	if err != nil {
		return nil, err
	}
	return gzip.NewReader(packed)
}

// each calls f with every entry and its position.
func (c *catalogue) each(f func(at int, e *listing.Entry) error) error {
	text, err := c.text()
	if err != nil {
		return err
	}
	at := 0
	for e, err := range listing.Entries(text) {
		if err == nil {
			err = f(at, &e)
		}
		if err != nil {
			return err
		}
		at++
	}
	return nil
}

// lines returns the lines one by one, until stop is called.
func (c *catalogue) lines() (next func() ([]byte, error, bool), stop func(), err error) {
	text, err := c.text()
	if err != nil {
		return nil, nil, err
	}
	next, stop = iter.Pull2(listing.Lines(text))
	return next, stop, nil
}

func (c *catalogue) close() {
	if c != nil && c.file != nil {
		c.file.Close()
	}
}

// Entries lists the contents of an unencrypted image.
func (s *Store) Entries(r catalog.Ref, each func(listing.Entry) error) error {
	reading, err := s.Read(r)
	if err != nil {
		return err
	}
	defer reading.Close()
	c, err := loadCatalogue(context.Background(), reading, nil)
	if err != nil {
		return err
	}
	defer c.close()
	return c.each(func(_ int, e *listing.Entry) error { return each(*e) })
}
