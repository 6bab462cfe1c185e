package catalog

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"slices"
)

// This file defines the frames that carry images between nodes, and the route that starts each such connection. The
// daemons read only the route. Package stores defines the rest.

// A frame consists of a one-byte kind, a four-byte length, and a body of that length.
const (
	FrameJSON = 'j'
	maxFrame  = 32 << 20 // the list of a keeper's images is one frame
)

var errStream = errors.New("the stream of the image is damaged")

// WriteFrame writes one frame.
func WriteFrame(w io.Writer, kind byte, body []byte) error {
	_, err := w.Write(binary.BigEndian.AppendUint32([]byte{kind}, uint32(len(body))))
	if err == nil && len(body) > 0 {
		_, err = w.Write(body)
	}
	return err
}

func writeJSON(w io.Writer, v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return WriteFrame(w, FrameJSON, body)
}

// A FrameReader reads frames, and never reads past them.
type FrameReader struct {
	From io.Reader
	buf  []byte
}

// Frame reads the next frame. Its body is valid until the next call.
func (r *FrameReader) Frame() (kind byte, body []byte, err error) {
	var head [5]byte
	if _, err := io.ReadFull(r.From, head[:]); err != nil {
		return 0, nil, cutShort(err)
	}
	size := binary.BigEndian.Uint32(head[1:])
	if size > maxFrame {
		return 0, nil, errStream
	}
	r.buf = slices.Grow(r.buf[:0], int(size))[:size]
	_, err = io.ReadFull(r.From, r.buf)
	return head[0], r.buf, cutShort(err)
}

// cutShort keeps a closed connection from looking like the end of a file.
func cutShort(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// JSON reads a frame of JSON.
func (r *FrameReader) JSON(v any) error {
	kind, body, err := r.Frame()
	if err != nil {
		return err
	}
	if kind != FrameJSON {
		return errStream
	}
	return json.Unmarshal(body, v)
}

// A Route starts each connection to a keeper. The daemons read it and forward everything that follows.
type Route struct {
	Keeper    string `json:"keeper"`
	Directory string `json:"directory"`
}

// ReadRoute reads the route at the start of a connection, and nothing more.
func ReadRoute(r io.Reader) (route Route, err error) {
	err = (&FrameReader{From: r}).JSON(&route)
	return route, err
}

// Send writes the route.
func (r Route) Send(w io.Writer) error { return writeJSON(w, r) }

// Refuse answers with an error on behalf of a keeper that cannot be reached.
func Refuse(w io.Writer, why error) error {
	return writeJSON(w, map[string]string{"error": why.Error()})
}
