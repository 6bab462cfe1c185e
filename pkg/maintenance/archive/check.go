package archive

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
	"sync/atomic"

	"github.com/klauspost/compress/gzip"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/listing"
)

// check reads an image and verifies that it has the same bytes and the same files that Pack wrote. list is the list.gz
// that Pack wrote. It returns the image's SHA-256 digest.
func check(ctx context.Context, image, list io.Reader, sum catalog.Sum, o Options) (string, error) {
	if o.Progress == nil {
		o.Progress = &Progress{}
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	t := newTee(ctx, 2, teeOptions{Bandwidth: o.Bandwidth, Idle: o.Idle})
	go t.Watch(stop)

	var work errgroup.Group
	digest, crc, size := sha256.New(), crc32.New(castagnoli), int64(0)
	work.Go(func() (err error) {
		size, err = t.Outs[0].WriteTo(io.MultiWriter(digest, crc, adder{&o.Progress.Checked}))
		return err
	})
	var content error // a content error; the bytes are still read to the end
	work.Go(func() error {
		if !o.Encrypted {
			content = compare(t.Outs[1], list, sum, o)
		}
		_, err := io.Copy(io.Discard, t.Outs[1])
		return err
	})
	_, err := t.ReadFrom(image)
	if err != nil {
		stop(fmt.Errorf("the image cannot be read: %w", err))
	} else if err = t.Close(); err != nil {
		stop(err)
	}
	if failed := work.Wait(); failed != nil || err != nil {
		return "", context.Cause(ctx)
	}
	switch {
	case size != sum.Size:
		return "", fmt.Errorf("%w: it has %d bytes, but %d were written%s", catalog.ErrDamaged, size, sum.Size, because(content))
	case crc.Sum32() != sum.Checksum:
		return "", fmt.Errorf("%w: its checksum is not the one of what was written%s", catalog.ErrDamaged, because(content))
	case content != nil:
		return "", fmt.Errorf("%w: %w", catalog.ErrDamaged, content)
	}
	return hex.EncodeToString(digest.Sum(nil)), nil
}

// An adder counts the bytes written to it.
type adder struct{ n *atomic.Int64 }

func (a adder) Write(p []byte) (int, error) {
	a.n.Add(int64(len(p)))
	return len(p), nil
}

func because(err error) string {
	if err == nil {
		return ""
	}
	return " (" + err.Error() + ")"
}

// compare lists the content of an image and compares it with the list that was made when its source was read.
func compare(image, list io.Reader, sum catalog.Sum, o Options) error {
	stored, err := gzip.NewReader(list)
	if err != nil {
		return fmt.Errorf("its list cannot be read: %w", err)
	}
	content, err := decompress(o.Compression, image)
	if err != nil {
		return err
	}
	defer content.Close()
	expected, end := iter.Pull2(listing.Lines(stored))
	defer end()
	text := sha256.New()
	io.WriteString(text, listing.Head) //nolint:errcheck // a hash takes everything
	l := listing.New(func(line []byte) error {
		text.Write(line)
		want, err, ok := expected()
		switch line = bytes.TrimSuffix(line, []byte("\n")); {
		case err != nil:
			return fmt.Errorf("its list cannot be read: %w", err)
		case !ok:
			return fmt.Errorf("it has an entry that was not read from the source: %s", nameIn(line))
		case !bytes.Equal(line, want):
			return fmt.Errorf("%s is not what was read from the source", nameIn(want))
		}
		return nil
	}, func(int64) {})
	if err := l.List(content, o.Opaque); err != nil {
		return err
	}
	if want, err, more := expected(); more || err != nil {
		return fmt.Errorf("%s is missing in it%s", nameIn(want), because(err))
	}
	if l.Entries != sum.Entries || hex.EncodeToString(text.Sum(nil)) != sum.List {
		return errors.New("its list is not the one that was made when the source was read")
	}
	return nil
}

// nameIn returns the name field of a list line.
func nameIn(line []byte) string {
	if f := bytes.Split(line, []byte("\t")); len(f) > 7 {
		return string(f[7])
	}
	return "an entry"
}
