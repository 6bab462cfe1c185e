package fake

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// vanish removes the writer's end of a stream when its machine dies.
func (h *half) vanish() {
	h.mu.Lock()
	kept := h.chunks[:0]
	for _, c := range h.chunks { // data on the wire arrives, but data held by a cut is lost
		if !c.at.IsZero() {
			kept = append(kept, c)
		}
	}
	h.chunks = kept
	h.mu.Unlock()
	h.kill(syscall.ENETDOWN)
	h.back.end(func() { h.back.gone = true })
}

type listener struct {
	host   *Host
	key    string
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (ln *listener) Accept() (net.Conn, error) {
	select {
	case c := <-ln.conns:
		return c, nil
	case <-ln.closed:
		return nil, net.ErrClosed
	}
}

func (ln *listener) Close() error {
	ln.once.Do(func() {
		ln.host.lan.mu.Lock()
		if ln.host.listeners[ln.key] == ln {
			delete(ln.host.listeners, ln.key)
		}
		ln.host.lan.mu.Unlock()
		close(ln.closed)
		for {
			select {
			case c := <-ln.conns:
				c.Close()
			default:
				return
			}
		}
	})
	return nil
}

func (ln *listener) Addr() net.Addr { return ln.host.addr(ln.key) }

// A half is one direction of a stream: written by from, read by to.
type half struct {
	lan  *LAN
	path path
	back *half

	mu      sync.Mutex
	chunks  []chunk // in flight, or waiting to be read
	size    int
	unacked *time.Timer // runs while sent data is unacknowledged
	sentAt  time.Time   // when that timer began
	fin     bool        // the writer has closed
	finAt   time.Time
	gone    bool  // the reader has closed, so new data is answered with a reset
	err     error // the writer's end is dead
	readErr error // the reader's end is dead
	wake    chan struct{}
}

type chunk struct {
	data []byte
	at   time.Time // when it arrives; zero while it is held by a cut
}

// newHalf must be called with the LAN's lock held.
func (l *LAN) newHalf(from, to, network string) *half {
	h := &half{lan: l, path: path{from, to, network}, wake: make(chan struct{})}
	l.streams[h] = struct{}{}
	return h
}

// passes reports whether the path is open in each direction, and returns the delay.
func (h *half) passes() (there, back bool, delay time.Duration) {
	h.lan.mu.Lock()
	defer h.lan.mu.Unlock()
	if h.path.from == h.path.to {
		return true, true, 0
	}
	return h.lan.open(h.path), h.lan.open(h.back.path), h.lan.delayOn(h.path) + h.lan.retransmissions(h.path)
}

// fits reports whether the message passes the hosts' ports.
func (h *half) fits(size int) bool {
	h.lan.mu.Lock()
	defer h.lan.mu.Unlock()
	return h.lan.fits(h.path, size)
}

// congested reports whether TCP would only repeat its oldest segment, and send nothing new (RFC 5681, section 3.1). The
// caller holds the lock.
func (h *half) congested(back bool) bool {
	return !back && h.unacked != nil && time.Since(h.sentAt) > 2*leastRTO // a probe for lost tails comes first
}

// signal must be called with the lock held.
func (h *half) signal() {
	close(h.wake)
	h.wake = make(chan struct{})
}

// repath delivers the held data if the path is open again.
func (h *half) repath() {
	there, back, delay := h.passes()
	h.mu.Lock()
	defer h.mu.Unlock()
	if !there || h.congested(back) {
		return
	}
	now := time.Now()
	for i := range h.chunks {
		if h.chunks[i].at.IsZero() {
			if !h.fits(len(h.chunks[i].data)) {
				return
			}
			h.chunks[i].at = now.Add(delay)
		}
	}
	if h.fin && h.finAt.IsZero() {
		h.finAt = now.Add(delay)
	}
	if back && h.unacked != nil {
		h.unacked.Stop()
		h.unacked = nil
	}
	h.signal()
}

func (h *half) write(b []byte, deadline *deadline) (int, error) {
	for {
		there, back, delay := h.passes()
		h.mu.Lock()
		switch {
		case h.err != nil:
			defer h.mu.Unlock()
			return 0, h.err
		case h.fin:
			defer h.mu.Unlock()
			return 0, net.ErrClosed
		case h.gone && there && back:
			h.mu.Unlock()
			h.kill(syscall.ECONNRESET)
			return 0, syscall.ECONNRESET
		case h.size < streamWindow:
			defer h.mu.Unlock()
			c := chunk{data: append([]byte(nil), b...)}
			behind := len(h.chunks) > 0 && h.chunks[len(h.chunks)-1].at.IsZero()
			there = there && !behind && !h.congested(back) && h.fits(len(b))
			if there {
				c.at = time.Now().Add(delay)
			}
			h.chunks = append(h.chunks, c)
			h.size += len(b)
			if !(there && back) && h.unacked == nil {
				h.sentAt, h.unacked = time.Now(), time.AfterFunc(userTimeout, func() { h.kill(syscall.ETIMEDOUT) })
			}
			h.signal()
			return len(b), nil
		}
		wake := h.wake
		h.mu.Unlock()
		select {
		case <-wake:
		case <-deadline.wait():
			return 0, os.ErrDeadlineExceeded
		}
	}
}

// kill breaks the writer's side in both directions. The other side finds out through keep-alive.
func (h *half) kill(err error) {
	h.end(func() { h.err = err })
	h.back.end(func() { h.back.readErr = err })
	h.forget()
	time.AfterFunc(keepAliveTime, func() {
		h.back.end(func() {
			if h.back.err == nil {
				h.back.err = syscall.ETIMEDOUT
			}
		})
		h.end(func() {
			if h.readErr == nil {
				h.readErr = syscall.ETIMEDOUT
			}
		})
	})
}

func (h *half) end(set func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	set()
	if h.unacked != nil {
		h.unacked.Stop()
		h.unacked = nil
	}
	h.signal()
}

func (h *half) forget() {
	h.lan.mu.Lock()
	delete(h.lan.streams, h)
	delete(h.lan.streams, h.back)
	h.lan.mu.Unlock()
}

func (h *half) read(b []byte, deadline *deadline) (int, error) {
	for {
		h.mu.Lock()
		var arrives <-chan time.Time
		switch now := time.Now(); {
		case h.readErr != nil:
			defer h.mu.Unlock()
			return 0, h.readErr
		case h.gone:
			defer h.mu.Unlock()
			return 0, net.ErrClosed
		case deadline.passed():
			defer h.mu.Unlock()
			return 0, os.ErrDeadlineExceeded
		case len(h.chunks) > 0 && !h.chunks[0].at.IsZero() && !h.chunks[0].at.After(now):
			defer h.mu.Unlock()
			n := copy(b, h.chunks[0].data)
			h.size -= n
			if h.chunks[0].data = h.chunks[0].data[n:]; len(h.chunks[0].data) == 0 {
				h.chunks = h.chunks[1:]
			}
			h.signal()
			return n, nil
		case len(h.chunks) > 0 && !h.chunks[0].at.IsZero():
			arrives = time.After(h.chunks[0].at.Sub(now))
		case len(h.chunks) == 0 && h.fin && !h.finAt.IsZero() && !h.finAt.After(now):
			defer h.mu.Unlock()
			return 0, io.EOF
		case len(h.chunks) == 0 && h.fin && !h.finAt.IsZero():
			arrives = time.After(h.finAt.Sub(now))
		}
		wake := h.wake
		h.mu.Unlock()
		select {
		case <-wake:
		case <-arrives:
		case <-deadline.wait():
		}
	}
}

// closeWrite sends the end of the stream.
func (h *half) closeWrite() {
	there, back, delay := h.passes()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.fin {
		return
	}
	h.fin = true
	if there {
		h.finAt = time.Now().Add(delay)
	}
	if !(there && back) {
		time.AfterFunc(keepAliveTime, func() { h.end(func() { h.readErr = syscall.ETIMEDOUT }) })
	}
	h.signal()
}

// A stream is one end of a connection.
type stream struct {
	in, out       *half
	local, remote *net.TCPAddr
	rd, wr        deadline
	once          sync.Once
}

func (s *stream) Read(b []byte) (int, error) {
	n, err := s.in.read(b, &s.rd)
	return n, s.wrap("read", err)
}

func (s *stream) Write(b []byte) (int, error) {
	n, err := s.out.write(b, &s.wr)
	return n, s.wrap("write", err)
}

func (s *stream) wrap(op string, err error) error {
	if err == nil || errors.Is(err, io.EOF) {
		return err
	}
	return &net.OpError{Op: op, Net: "tcp", Source: s.local, Addr: s.remote, Err: err}
}

// CloseWrite sends the end of the stream and leaves reading open.
func (s *stream) CloseWrite() error {
	s.out.closeWrite()
	return nil
}

func (s *stream) Close() error {
	s.once.Do(func() {
		s.out.closeWrite()
		s.in.end(func() { s.in.gone = true })
		s.in.forget()
	})
	return nil
}

func (s *stream) LocalAddr() net.Addr { return s.local }

func (s *stream) RemoteAddr() net.Addr { return s.remote }

func (s *stream) SetReadDeadline(t time.Time) error { s.rd.set(t); return nil }

func (s *stream) SetWriteDeadline(t time.Time) error { s.wr.set(t); return nil }

func (s *stream) SetDeadline(t time.Time) error {
	s.rd.set(t)
	s.wr.set(t)
	return nil
}

// A deadline is a point in time that can be moved while a caller waits for it.
type deadline struct {
	mu    sync.Mutex
	timer *time.Timer
	done  chan struct{}
}

func (d *deadline) set(t time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.timer != nil {
		d.timer.Stop()
		d.timer = nil
	}
	if d.done == nil || isClosed(d.done) {
		d.done = make(chan struct{})
	}
	if t.IsZero() {
		return
	}
	done := d.done
	if wait := time.Until(t); wait > 0 {
		d.timer = time.AfterFunc(wait, func() {
			d.mu.Lock()
			defer d.mu.Unlock()
			if d.done == done && !isClosed(done) {
				close(done)
			}
		})
		return
	}
	close(done)
}

// wait returns a channel that is closed at the deadline. If the deadline is moved later, a waiter sees the new one only
// at its next wait. That is enough for callers that set deadlines before they read or write, or that set one to abort a
// read at once.
func (d *deadline) wait() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.done == nil {
		d.done = make(chan struct{})
	}
	return d.done
}

func (d *deadline) passed() bool { return isClosed(d.wait()) }

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
