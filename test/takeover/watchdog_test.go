package takeover

import (
	"encoding/binary"
	"io"
	"net"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/watchdog"
)

// A timer stands in for a watchdog card, by the lab's protocol. It runs on when its user dies.
type timer struct {
	reset func()

	mu      sync.Mutex
	timeout time.Duration
	running *time.Timer
}

func (w *timer) accept(l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			w.set(0, false)
			return
		}
		go w.serve(c)
	}
}

// set starts the timer anew, or stops it, and returns its timeout. A timeout of 0 keeps the one in force.
func (w *timer) set(timeout time.Duration, runs bool) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if timeout > 0 {
		w.timeout = timeout
	}
	if w.running != nil {
		w.running.Stop()
	}
	if runs {
		w.running = time.AfterFunc(w.timeout, w.reset)
	}
	return w.timeout
}

func (w *timer) serve(c net.Conn) {
	defer c.Close()
	timeout, last := w.set(0, true), byte(0)
	for frame := make([]byte, watchdog.LabFrame); ; last = frame[0] {
		if _, err := io.ReadFull(c, frame); err != nil {
			if last == watchdog.LabMagicClose {
				w.set(0, false)
			}
			return
		}
		switch frame[0] {
		case watchdog.LabPet:
			w.set(0, true)
		case watchdog.LabReset:
			w.reset()
		case watchdog.LabSetTimeout:
			timeout = w.set(time.Duration(binary.BigEndian.Uint32(frame[4:]))*time.Millisecond, true)
			fallthrough
		case watchdog.LabGetTimeout:
			binary.BigEndian.PutUint32(frame[4:], uint32(timeout.Milliseconds())) //nolint:gosec // it came as such a number
			fallthrough
		case watchdog.LabBootStatus:
			_, _ = c.Write(frame) // the next read fails too
		}
	}
}
