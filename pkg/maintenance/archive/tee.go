package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"
)

// This file copies one stream to several readers at a limited rate, and detects when it stalls.

const (
	chunkSize = 256 << 10
	chunks    = 16
)

// teeOptions are a tee's limits.
type teeOptions struct {
	Bandwidth int64         // bytes per second; 0 for no limit
	Idle      time.Duration // timeout for Watch; 0 for none
	Read      *atomic.Int64 // receives the length so far; may be nil
}

// A chunk is a piece of a stream that several readers share.
type chunk struct {
	data []byte
	left atomic.Int32 // readers that still need it
}

// A tee copies one stream to several readers, each in its own goroutine. No reader can get further ahead of the others
// than the buffer allows.
type tee struct {
	ctx     context.Context
	free    chan *chunk
	Outs    []*teeBranch
	current *chunk
	read    int64
	o       teeOptions
	start   time.Time
	moved   atomic.Int64 // changes while data is flowing
}

// newTee returns a tee for the given number of readers.
func newTee(ctx context.Context, readers int, o teeOptions) *tee {
	t := &tee{ctx: ctx, free: make(chan *chunk, chunks), o: o, start: time.Now()}
	for range chunks {
		t.free <- &chunk{}
	}
	for range readers {
		t.Outs = append(t.Outs, &teeBranch{tee: t, in: make(chan *chunk, chunks)})
	}
	return t
}

// Watch calls stop when the stream stalls.
func (t *tee) Watch(stop context.CancelCauseFunc) {
	if t.o.Idle <= 0 {
		return
	}
	ticker := time.NewTicker(t.o.Idle)
	defer ticker.Stop()
	for before := int64(0); ; {
		select {
		case <-t.ctx.Done():
			return
		case <-ticker.C:
			now := t.moved.Load()
			if now == before {
				stop(fmt.Errorf("no data for %s", t.o.Idle))
				return
			}
			before = now
		}
	}
}

// Length returns how many bytes have passed through.
func (t *tee) Length() int64 { return t.read }

// Progress returns a function with which a source reports that it is working without writing, and how often it must be
// called.
func (t *tee) Progress() (note func(), every time.Duration) {
	return func() { t.moved.Add(1) }, t.o.Idle / 4
}

// room waits for a chunk with free space.
func (t *tee) room() ([]byte, error) {
	if t.current == nil {
		select {
		case t.current = <-t.free:
			if t.current.data == nil {
				t.current.data = make([]byte, 0, chunkSize)
			}
			t.current.data = t.current.data[:0]
		case <-t.ctx.Done():
			return nil, context.Cause(t.ctx)
		}
	}
	return t.current.data[len(t.current.data):chunkSize], nil
}

// filled records that the next n bytes have been filled.
func (t *tee) filled(n int) error {
	t.current.data = t.current.data[:len(t.current.data)+n]
	t.read += int64(n)
	t.moved.Add(1)
	if t.o.Read != nil {
		t.o.Read.Store(t.read)
	}
	if len(t.current.data) < chunkSize {
		return nil
	}
	return t.pass()
}

// pass gives the current chunk to the readers.
func (t *tee) pass() error {
	c := t.current
	t.current = nil
	c.left.Store(int32(len(t.Outs)))
	for _, out := range t.Outs {
		select {
		case out.in <- c:
		case <-t.ctx.Done():
			return context.Cause(t.ctx)
		}
	}
	if t.o.Bandwidth > 0 {
		due := t.start.Add(time.Duration(float64(t.read) / float64(t.o.Bandwidth) * float64(time.Second)))
		wait := time.Until(due)
		if wait < -time.Second {
			t.start = t.start.Add(-wait) // unused bandwidth does not carry over
		}
		if wait > 0 {
			timer := time.NewTimer(wait)
			defer timer.Stop()
			select {
			case <-timer.C:
			case <-t.ctx.Done():
				return context.Cause(t.ctx)
			}
		}
	}
	return nil
}

func (t *tee) Write(p []byte) (int, error) {
	all := len(p)
	for len(p) > 0 {
		b, err := t.room()
		if err != nil {
			return all - len(p), err
		}
		n := copy(b, p)
		p = p[n:]
		if err := t.filled(n); err != nil {
			return all - len(p), err
		}
	}
	return all, nil
}

// ReadFrom avoids an extra copy.
func (t *tee) ReadFrom(r io.Reader) (int64, error) {
	before := t.read
	for {
		b, err := t.room()
		if err != nil {
			return t.read - before, err
		}
		n, err := r.Read(b)
		if n > 0 {
			if err := t.filled(n); err != nil {
				return t.read - before, err
			}
		}
		if errors.Is(err, io.EOF) {
			return t.read - before, nil
		}
		if err != nil {
			return t.read - before, err
		}
	}
}

// Close tells the readers that the stream has ended.
func (t *tee) Close() error {
	if t.current != nil && len(t.current.data) > 0 {
		if err := t.pass(); err != nil {
			return err
		}
	}
	for _, out := range t.Outs {
		close(out.in)
	}
	return nil
}

// A teeBranch is one reader's side of a tee. If the stream is cancelled before its end, reads return the context's cause.
type teeBranch struct {
	tee  *tee
	in   chan *chunk
	now  *chunk
	rest []byte
}

// more advances to the next chunk.
func (b *teeBranch) more() error {
	if b.now != nil {
		b.tee.moved.Add(1)
		if b.now.left.Add(-1) == 0 {
			b.tee.free <- b.now // the channel has room for all chunks
		}
		b.now = nil
	}
	select {
	case c, open := <-b.in:
		if !open {
			return io.EOF
		}
		b.now, b.rest = c, c.data
		return nil
	case <-b.tee.ctx.Done():
		return context.Cause(b.tee.ctx)
	}
}

func (b *teeBranch) Read(p []byte) (int, error) {
	for len(b.rest) == 0 {
		if err := b.more(); err != nil {
			return 0, err
		}
	}
	n := copy(p, b.rest)
	b.rest = b.rest[n:]
	return n, nil
}

// WriteTo avoids an extra copy.
func (b *teeBranch) WriteTo(w io.Writer) (n int64, err error) {
	for {
		if len(b.rest) > 0 {
			k, err := w.Write(b.rest)
			n += int64(k)
			if err != nil {
				return n, err
			}
			b.rest = nil
		}
		if err := b.more(); errors.Is(err, io.EOF) {
			return n, nil
		} else if err != nil {
			return n, err
		}
	}
}
