package peer

import (
	"errors"
	"net"
	"sync"
	"time"
)

const (
	// inlineSize is the most that a sender writes to the connection directly. That much fits into any socket buffer,
	// unless the path has been dead for a long time. Larger writes are left to a goroutine, so that no caller blocks in
	// a write beyond its context's end.
	inlineSize = 16 << 10
	// backlogSize limits the data waiting to be written. A peer that falls further behind is disconnected.
	backlogSize = 8 << 20
	// keepSize bounds the buffers that are kept between writes.
	keepSize = 64 << 10
	// writeTimeout aborts a large write that makes no progress. Small writes need no timer of their own, because the
	// connection is abandoned either by the caller waiting for the answer or when the backlog fills.
	writeTimeout = time.Second
)

var errBacklog = errors.New("the other side does not read")

// A writer writes frames to a connection. Frames that arrive during a write are batched into the next one. It is safe
// for concurrent use. After an error the connection is closed and all later sends fail.
type writer struct {
	conn net.Conn

	mu       sync.Mutex
	buf      []byte // waiting to be written
	spare    []byte // the other buffer, while none is being written
	flushing bool
	err      error
}

// send queues one frame, and writes it unless another goroutine is writing. An error closes the connection, so only
// callers that wait for an answer need to check it.
func send[B string | []byte](w *writer, kind byte, id uint32, wait time.Duration, method string, body B) error {
	w.mu.Lock()
	if w.err == nil && len(w.buf) > backlogSize {
		w.fail(errBacklog)
	}
	if w.err != nil {
		defer w.mu.Unlock()
		return w.err
	}
	w.buf = appendFrame(w.buf, kind, id, wait, method, body)
	if w.flushing {
		w.mu.Unlock()
		return nil
	}
	w.flushing = true
	if len(w.buf) > inlineSize {
		w.mu.Unlock()
		go w.drain()
		return nil
	}
	more := w.flush()
	err := w.err
	w.mu.Unlock()
	if more {
		go w.drain()
	}
	return err
}

// flush writes the pending data once, and reports whether more has arrived. The caller must hold the lock, which is
// released during the write.
func (w *writer) flush() (more bool) {
	b := w.buf
	w.buf, w.spare = w.spare[:0], nil
	w.mu.Unlock()
	_, err := w.conn.Write(b)
	w.mu.Lock()
	if cap(b) <= keepSize {
		w.spare = b[:0]
	}
	if err != nil && w.err == nil {
		w.fail(err)
	}
	more = w.err == nil && len(w.buf) > 0
	w.flushing = more
	return more
}

// drain writes until nothing waits.
func (w *writer) drain() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for more := true; more; {
		w.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
		more = w.flush()
	}
	w.conn.SetWriteDeadline(time.Time{})
}

// fail must be called with the lock held. It must not wait for the close, because closing a TLS connection may write.
func (w *writer) fail(err error) {
	w.err = err
	w.buf = nil
	closeNow(w.conn)
}
