package stores

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
)

// The kinds of frames that carry files.
const (
	frameList = 'l' // a chunk of list.gz; an empty one marks the end
	frameData = 'd' // a chunk of an image or rescue file; an empty one marks the end

	pieceSize = 256 << 10
)

// A sender writes frames. It is safe for concurrent use.
type sender struct {
	mu sync.Mutex
	w  io.Writer
}

func (s *sender) frame(kind byte, body []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return catalog.WriteFrame(s.w, kind, body)
}

func (s *sender) json(v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return s.frame(catalog.FrameJSON, body)
}

// file sends all of r, followed by an end marker.
func (s *sender) file(kind byte, r io.Reader) error {
	if _, err := io.CopyBuffer(pieces{s, kind}, struct{ io.Reader }{r}, make([]byte, pieceSize)); err != nil {
		return err
	}
	return s.frame(kind, nil)
}

// pieces turns writes into frames of one kind.
type pieces struct {
	to   *sender
	kind byte
}

func (p pieces) Write(b []byte) (int, error) {
	for piece := range slices.Chunk(b, pieceSize) {
		if err := p.to.frame(p.kind, piece); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}

// A file reads the output of sender.file. It skips the rest of the previous file.
type file struct {
	from *catalog.FrameReader
	kind byte
	rest []byte
	done bool
}

func (f *file) Read(p []byte) (int, error) {
	for len(f.rest) == 0 {
		if f.done {
			return 0, io.EOF
		}
		kind, body, err := f.from.Frame()
		if err != nil {
			return 0, err
		}
		if kind == f.kind {
			f.rest, f.done = body, len(body) == 0
		}
	}
	n := copy(p, f.rest)
	f.rest = f.rest[n:]
	return n, nil
}

// Send writes an image as one stream: its record, its list, and its content.
func Send(w io.Writer, r *archive.Reading) error {
	s := &sender{w: w}
	if err := s.json(r.Image); err != nil {
		return err
	}
	if err := s.file(frameList, r.List); err != nil {
		return err
	}
	return s.file(frameData, r.Packed)
}

// Receive reads the output of Send. The list must be read before the content.
func Receive(r io.Reader) (*archive.Reading, error) {
	from := &catalog.FrameReader{From: r}
	out := &archive.Reading{List: &file{from: from, kind: frameList}, Packed: &file{from: from, kind: frameData}}
	if err := from.JSON(&out.Image); err != nil {
		return nil, fmt.Errorf("read what the image is: %w", err)
	}
	return out, nil
}
