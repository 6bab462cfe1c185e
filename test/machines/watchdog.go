//go:build linux

package machines

import (
	"encoding/binary"
	"io"
	"net"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/deadman/watchdog"
)

// A labWatchdog is the stand-in for a machine's watchdog, which the deadman's backend "lab" talks to.
type labWatchdog struct {
	reset func()

	mu      sync.Mutex
	timeout time.Duration
	timer   *time.Timer
}

func (w *labWatchdog) serve(l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer c.Close()
			var frame [watchdog.LabFrame]byte
			for {
				if _, err := io.ReadFull(c, frame[:]); err != nil {
					return // the timer runs on
				}
				if w.handle(frame[:]) {
					_, _ = c.Write(frame[:])
				}
			}
		}()
	}
}

// handle obeys a frame, and reports whether it has turned it into an answer.
func (w *labWatchdog) handle(frame []byte) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch frame[0] {
	case watchdog.LabSetTimeout:
		w.timeout = time.Duration(binary.BigEndian.Uint32(frame[4:])) * time.Millisecond
		w.pet()
		return true
	case watchdog.LabGetTimeout:
		binary.BigEndian.PutUint32(frame[4:], uint32(w.timeout/time.Millisecond))
		return true
	case watchdog.LabBootStatus:
		binary.BigEndian.PutUint32(frame[4:], 0)
		return true
	case watchdog.LabPet:
		w.pet()
	case watchdog.LabMagicClose:
		w.stop()
	case watchdog.LabReset:
		w.reset()
	}
	return false
}

func (w *labWatchdog) pet() {
	w.stop()
	w.timer = time.AfterFunc(w.timeout, w.reset)
}

func (w *labWatchdog) stop() {
	if w.timer != nil {
		w.timer.Stop()
	}
}

// Disarm is what switching the machine off does to its watchdog.
func (m *Machine) Disarm() {
	m.watchdog.mu.Lock()
	defer m.watchdog.mu.Unlock()
	m.watchdog.stop()
}
