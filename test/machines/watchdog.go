//go:build linux

package machines

import (
	"encoding/binary"
	"io"
	"net"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/watchdog"
)

// A labWatchdog simulates a machine's watchdog. The deadman's backend "lab" talks to it.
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
					return // the timer keeps running
				}
				if w.handle(frame[:]) {
					_, _ = c.Write(frame[:])
				}
			}
		}()
	}
}

// handle executes a frame, and reports whether it has turned the frame into an answer.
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

// Disarm stops the machine's watchdog, as switching the machine off does.
func (m *Machine) Disarm() {
	m.watchdog.mu.Lock()
	defer m.watchdog.mu.Unlock()
	m.watchdog.stop()
}
