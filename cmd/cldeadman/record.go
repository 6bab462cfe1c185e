package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/keeper"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
)

// A record is the state that the deadman leaves for its successor in case it dies unexpectedly. It is a small file next
// to the socket, so it is in memory and belongs to this boot. It holds the deadman's own status, encoded in its frames.
// Each write replaces it atomically: it fits in one page, and a killed process stops either before or after a page is
// written.
//
// Without it, a successor that finds no descriptor could not know whether groups run here under a lease that is about
// to expire.
type record struct {
	file *os.File
	have keeper.Left
	buf  [recordSize]byte
}

const (
	recordHead = 512 // the boot and the device's label, a line each
	// recordShortest is the place of Left.Shortest. Released deadmen ignore the rest of the head, but no further frame.
	recordShortest = recordHead - 8
	recordFrames   = 4
	recordSize     = recordHead + recordFrames*wire.Size
)

// A former holds a deadman's knowledge of its predecessor.
type former struct {
	label string
	left  keeper.Left
	state wire.State
}

func (o options) record() string { return o.socket + ".left" }

// readRecord reads the record left by a deadman of this boot. It returns nil if there was none or it stopped cleanly.
func readRecord(path, boot string) (*former, error) {
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) || boot == "" {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the record of the last deadman in %s: %w", path, err)
	}
	if len(b) != recordSize {
		return nil, nil // written by another program or version: nothing is known
	}
	lines := strings.SplitN(string(bytes.TrimRight(b[:recordShortest], "\x00")), "\n", 3)
	if len(lines) != 3 || lines[0] != boot {
		return nil, nil
	}
	f := &former{label: lines[1]}
	f.left.Shortest = time.Duration(binary.BigEndian.Uint64(b[recordShortest:]))
	for i := range recordFrames {
		var m wire.Message
		if wire.Decode((*[wire.Size]byte)(b[recordHead+i*wire.Size:]), &m) != nil {
			return nil, nil
		}
		switch m.Kind {
		case wire.Info:
			f.state, f.left.Armed, f.left.Watchdog = m.State, m.State.Armed, m.State.Watchdog
		case wire.Hello:
			f.left.Settings = m.Settings
		case wire.Holds:
			f.left.Holding = m.Started
		case wire.Request:
			f.left.Since = m.At
		}
	}
	return f, nil
}

// newRecord creates this deadman's record.
func newRecord(path, boot, label string) (*record, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("write a record for the next deadman: %w", err)
	}
	r := &record{file: f}
	copy(r.buf[:recordShortest-1], boot+"\n"+label+"\n")
	return r, nil
}

// note records any changes. It does not allocate.
func (r *record) note(k *keeper.Keeper) {
	if r == nil {
		return
	}
	left := k.Left()
	if left == r.have {
		return
	}
	r.write(left, k.State())
}

func (r *record) write(left keeper.Left, s wire.State) {
	binary.BigEndian.PutUint64(r.buf[recordShortest:], uint64(left.Shortest))
	r.frame(0, &wire.Message{Kind: wire.Info, State: s})
	r.frame(1, &wire.Message{Kind: wire.Hello, Settings: left.Settings})
	r.frame(2, &wire.Message{Kind: wire.Holds, Started: left.Holding})
	r.frame(3, &wire.Message{Kind: wire.Request, At: left.Since})
	if n, err := r.file.WriteAt(r.buf[:], 0); err == nil && n == len(r.buf) {
		r.have = left
	}
}

func (r *record) frame(i int, m *wire.Message) {
	wire.Encode(m, (*[wire.Size]byte)(r.buf[recordHead+i*wire.Size:]))
}

// end removes the record after a clean stop.
func (r *record) end() {
	if r != nil {
		_ = os.Remove(r.file.Name())
	}
}
