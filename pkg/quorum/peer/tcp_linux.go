package peer

import (
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// tune sets TCP_USER_TIMEOUT. If that fails, only the stall timeout of calls detects a dead connection.
func tune(c net.Conn, timeout time.Duration) {
	raw := socketOf(c)
	if raw == nil {
		return
	}
	_ = raw.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(timeout.Milliseconds()))
		// While few packets are under way, the first six repetitions come without doubled pauses (tcp-thin in the
		// kernel's documentation).
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_THIN_LINEAR_TIMEOUTS, 1)
	})
}

// limitSegments sets TCP_MAXSEG before connecting, so that it applies to both sides (tcp(7)). Accepted connections
// inherit it.
func limitSegments(_, _ string, c syscall.RawConn) error {
	_ = c.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_MAXSEG, segment) })
	return nil // failure just leaves the default
}
