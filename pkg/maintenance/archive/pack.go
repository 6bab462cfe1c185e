package archive

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash"
	"hash/crc32"
	"io"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/gzip"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/listing"
)

// Options control how an image is created.
type Options struct {
	Compression catalog.Compression
	Opaque      bool                 // the source does not write tar: the list has one entry, with the digest of everything
	Bandwidth   int64                // maximum bytes per second read from the source; 0 for no limit
	Idle        time.Duration        // give up if the source or the store stalls for this long; 0 for never
	Number      uint64               // the image's number, if stores share a sequence; 0 for the next one
	Above       uint64               // the next number must be higher: the store may have lost images and its counter
	Progress    *Progress            // may be nil
	Recipients  []string             // public age keys to which the image and list are encrypted
	Encrypted   bool                 // for Begin: another node has encrypted them
	Watch       func(*listing.Entry) // called for each entry read from the source; may be nil
}

// A Progress holds counters that are updated during the work. It is safe to read concurrently.
type Progress struct {
	Read    atomic.Int64 // bytes from the source
	Files   atomic.Int64 // files from the source
	Written atomic.Int64 // bytes of the image
	Checked atomic.Int64 // bytes of the image that were read back
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Pack reads a source once and writes the image and its list (as list.gz). The image is valid only if there was no
// error. Reading it back must yield the same Sum.
func Pack(ctx context.Context, source Source, image, list io.Writer, o Options) (catalog.Sum, error) {
	if o.Progress == nil {
		o.Progress = &Progress{}
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	t := newTee(ctx, 2, teeOptions{Bandwidth: o.Bandwidth, Idle: o.Idle, Read: &o.Progress.Read})
	go t.Watch(stop)

	var sum catalog.Sum
	var work errgroup.Group
	try := func(what func() error) {
		work.Go(func() error {
			err := what()
			if err != nil {
				stop(err) // keep the first error; later ones are only its consequences
			}
			return err
		})
	}
	try(func() error {
		out := &counter{w: image, sum: crc32.New(castagnoli), count: &o.Progress.Written}
		buffer := bufio.NewWriterSize(out, 256<<10)
		sealed, err := encrypt(buffer, o.Recipients)
		if err != nil {
			return err
		}
		packed, err := compress(ctx, o.Compression, sealed)
		if err != nil {
			return err
		}
		_, err = t.Outs[0].WriteTo(packed)
		err = errors.Join(err, packed.Close(), sealed.Close())
		if err == nil {
			err = buffer.Flush()
		}
		if err != nil {
			return cmp.Or(out.failed, err) // a compressor reports only that its output was closed
		}
		sum.Size, sum.Checksum = out.n, out.sum.Sum32()
		return nil
	})
	try(func() error {
		sealed, err := encrypt(list, o.Recipients)
		if err != nil {
			return err
		}
		w := newListWriter(sealed)
		l := listing.New(w.line, o.Progress.Files.Store)
		l.Watch = o.Watch
		if f, local := source.(Files); local {
			above := parents{root: f.Root, found: map[string]catalog.Parent{}}
			sum.Parents, l.Watch = above.found, func(e *listing.Entry) {
				if above.see(e); o.Watch != nil {
					o.Watch(e)
				}
			}
		}
		if err := l.List(t.Outs[1], o.Opaque); err != nil {
			return err
		}
		sum.Entries, sum.Files, sum.Bytes = l.Entries, l.Files, l.Bytes
		sum.List, err = w.close()
		return errors.Join(err, sealed.Close())
	})
	report, err := source.Stream(ctx, t)
	if err != nil {
		stop(err)
	} else {
		err = t.Close()
	}
	if failed := work.Wait(); err != nil || failed != nil {
		if cause := context.Cause(ctx); cause != nil {
			return catalog.Sum{}, cause
		}
		return catalog.Sum{}, errors.Join(err, failed)
	}
	sum.Length, sum.Report = t.Length(), report
	return sum, nil
}

// A listWriter compresses a list and computes the digest of its text.
type listWriter struct {
	buffer *bufio.Writer
	packed *gzip.Writer
	text   hash.Hash
}

func newListWriter(w io.Writer) *listWriter {
	l := &listWriter{text: sha256.New()}
	l.packed, _ = gzip.NewWriterLevel(w, gzip.BestSpeed) // the level is valid
	l.buffer = bufio.NewWriterSize(io.MultiWriter(l.packed, l.text), 64<<10)
	l.buffer.WriteString(listing.Head) //nolint:errcheck // the next call has the same error
	return l
}

func (l *listWriter) line(line []byte) error {
	_, err := l.buffer.Write(line)
	return err
}

func (l *listWriter) close() (digest string, err error) {
	err = errors.Join(l.buffer.Flush(), l.packed.Close())
	return hex.EncodeToString(l.text.Sum(nil)), err
}

// A counter forwards writes and keeps their totals.
type counter struct {
	w     io.Writer
	sum   hash.Hash32
	n     int64
	count *atomic.Int64

	failed error // the first error
}

func (c *counter) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	c.sum.Write(p[:n])
	c.n += int64(n)
	c.count.Store(c.n)
	if c.failed == nil {
		c.failed = err
	}
	return n, err
}
