package archive

import (
	"compress/bzip2"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
)

// window bounds the memory of zstd, when an image is written and when it is read.
const window = 4 << 20

// compress returns a writer that compresses into w. Its Close finishes the stream, but does not close w.
func compress(ctx context.Context, c catalog.Compression, w io.Writer) (io.WriteCloser, error) {
	switch c {
	case catalog.Gzip:
		return gzip.NewWriterLevel(w, gzip.BestSpeed+1)
	case catalog.Zstd:
		return zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(window), zstd.WithEncoderConcurrency(2), zstd.WithEncoderCRC(true))
	case catalog.Bzip2:
		return startFilter(ctx, w, "bzip2", "-c")
	}
	return uncompressed{w}, nil
}

// decompress returns a reader that decompresses r.
func decompress(c catalog.Compression, r io.Reader) (io.ReadCloser, error) {
	switch c {
	case catalog.Gzip:
		return gzip.NewReader(r)
	case catalog.Zstd:
		d, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(2*window))
		if err != nil {
			return nil, err
		}
		return d.IOReadCloser(), nil
	case catalog.Bzip2:
		return io.NopCloser(bzip2.NewReader(r)), nil
	}
	return io.NopCloser(r), nil
}

type uncompressed struct{ io.Writer }

func (uncompressed) Close() error { return nil }

// A filter is a program between two streams.
type filter struct {
	io.WriteCloser
	cmd    *exec.Cmd
	output *Output
}

func startFilter(ctx context.Context, w io.Writer, program string, args ...string) (io.WriteCloser, error) {
	f := &filter{cmd: exec.CommandContext(ctx, program, args...), output: &Output{}}
	f.cmd.Stdout, f.cmd.Stderr = w, f.output
	in, err := f.cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	f.WriteCloser = in
	if err := f.cmd.Start(); err != nil {
		return nil, fmt.Errorf("cannot compress: %w", err)
	}
	return f, nil
}

// Close waits until the program has written everything.
func (f *filter) Close() error {
	closed := f.WriteCloser.Close()
	if err := f.cmd.Wait(); err != nil {
		return fmt.Errorf("%s has failed: %w%s", f.cmd.Args[0], err, f.output.Tail())
	}
	if closed != nil && !errors.Is(closed, io.ErrClosedPipe) {
		return closed
	}
	return nil
}
