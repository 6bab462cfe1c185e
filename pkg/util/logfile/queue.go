package logfile

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"
)

// queueLimit is how many bytes may wait in a Queue. It holds minutes of a busy daemon's log.
const queueLimit = 1 << 20

// A Queue writes in order in the background, so that a stalled disk or a hung reader delays nobody. When it is full it
// drops new lines and marks the gap. Set the exported fields before the first Write.
type Queue struct {
	To io.Writer
	// Gap returns the line that marks that many dropped lines.
	Gap func(lines int) []byte
	// Failed, if set, is called with errors from To. It must not write to this queue.
	Failed func(error)
	// Patience is how long Write waits for its line to be written. Once a Write has timed out, later ones do not wait
	// until the queue has drained. If it is 0, Write never waits.
	Patience time.Duration

	mu      sync.Mutex
	waiting []entry
	size    int           // bytes in waiting
	late    bool          // a Write has timed out
	empty   chan struct{} // closed when all is written; nil while nothing waits
}

// An entry holds the text of one Write and the number of lines dropped after it.
type entry struct {
	text    []byte
	dropped int
}

// Write queues one or more lines. It never fails.
func (q *Queue) Write(b []byte) (int, error) {
	q.mu.Lock()
	if n := len(q.waiting); n > 0 && q.size+len(b) > queueLimit {
		q.waiting[n-1].dropped += max(1, bytes.Count(b, []byte("\n")))
	} else {
		q.waiting, q.size = append(q.waiting, entry{text: bytes.Clone(b)}), q.size+len(b)
	}
	if q.empty == nil {
		q.empty = make(chan struct{})
		go q.drain()
	}
	wait := q.Patience > 0 && !q.late
	q.mu.Unlock()
	if wait && !q.Flush(q.Patience) {
		q.mu.Lock()
		q.late = q.empty != nil
		q.mu.Unlock()
	}
	return len(b), nil
}

func (q *Queue) drain() {
	for {
		q.mu.Lock()
		if len(q.waiting) == 0 {
			close(q.empty)
			q.waiting, q.empty, q.late = nil, nil, false
			q.mu.Unlock()
			return
		}
		e := q.waiting[0]
		q.waiting, q.size = q.waiting[1:], q.size-len(e.text)
		q.mu.Unlock()
		q.write(e.text)
		if e.dropped > 0 {
			q.write(q.Gap(e.dropped))
		}
	}
}

func (q *Queue) write(b []byte) {
	if _, err := q.To.Write(b); err != nil && q.Failed != nil {
		q.Failed(err)
	}
}

// Flush waits up to limit for the queue to drain, and reports whether it did.
func (q *Queue) Flush(limit time.Duration) bool {
	q.mu.Lock()
	empty := q.empty
	q.mu.Unlock()
	if empty == nil {
		return true
	}
	t := time.NewTimer(limit)
	defer t.Stop()
	select {
	case <-empty:
		return true
	case <-t.C:
		return false
	}
}

// closeLimit is how long Close waits for a stalled disk.
const closeLimit = time.Second

// Close flushes the queue and closes To, if it can be closed. If flushing takes too long, To is left open.
func (q *Queue) Close() error {
	if c, ok := q.To.(io.Closer); q.Flush(closeLimit) && ok {
		return c.Close()
	}
	return nil
}

const gapMessage = "lines were dropped here, because they could not be written in time"

// PlainGap is a Gap for a log of plain lines.
func PlainGap(lines int) []byte { return fmt.Appendf(nil, "holdfast: %d %s\n", lines, gapMessage) }

// TextGap is a Gap for the lines of a slog.TextHandler.
func TextGap(lines int) []byte {
	var b bytes.Buffer
	slog.New(slog.NewTextHandler(&b, nil)).Warn(gapMessage, "lines", lines)
	return b.Bytes()
}

// JSONGap is a Gap for the lines of a slog.JSONHandler.
func JSONGap(lines int) []byte {
	var b bytes.Buffer
	slog.New(slog.NewJSONHandler(&b, nil)).Warn(gapMessage, "lines", lines)
	return b.Bytes()
}
