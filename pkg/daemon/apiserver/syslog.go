package apiserver

import (
	"fmt"
	"net"
	"os"
	"sync"
	"time"
)

// SystemLog is the socket of the system log, which is either syslogd or the systemd journal.
const SystemLog = "/dev/log"

// A SyslogWriter sends each line to the system log with the authpriv facility. It never blocks for long, because an API
// call is waiting for it. A message that cannot be sent is dropped; it is also in the daemon's own files.
type SyslogWriter struct {
	Path string // of the socket

	mu sync.Mutex
	c  net.Conn
}

const (
	syslogPriority = 10<<3 | 6 // authpriv.info
	syslogPatience = 100 * time.Millisecond
	syslogTag      = "holdfast-audit"
)

// Write sends one line.
func (w *SyslogWriter) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	message := fmt.Appendf(nil, "<%d>%s %s[%d]: %s", syslogPriority, time.Now().Format(time.Stamp), syslogTag, os.Getpid(), line)
	var err error
	for range 2 { // the log may have been restarted since the last message
		if err = w.connect(); err != nil {
			return 0, err
		}
		_ = w.c.SetWriteDeadline(time.Now().Add(syslogPatience)) // fails only for a closed connection
		if _, err = w.c.Write(message); err == nil {
			return len(line), nil
		}
		_ = w.c.Close()
		w.c = nil
	}
	return 0, fmt.Errorf("send to the system's log: %w", err)
}

// Connect checks whether the system log accepts messages.
func (w *SyslogWriter) Connect() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.connect()
}

func (w *SyslogWriter) connect() error {
	if w.c != nil {
		return nil
	}
	c, err := net.DialTimeout("unixgram", w.Path, syslogPatience)
	if err != nil {
		return fmt.Errorf("send to the system's log: %w", err)
	}
	w.c = c
	return nil
}

// Close closes the connection; a later Write opens it again.
func (w *SyslogWriter) Close() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.c == nil {
		return nil
	}
	err := w.c.Close()
	w.c = nil
	return err
}
