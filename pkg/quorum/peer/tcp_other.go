//go:build !linux

package peer

import (
	"net"
	"syscall"
	"time"
)

// tune does nothing. This system has no TCP_USER_TIMEOUT, so only the stall timeout of calls and the keep-alive detect
// a dead connection.
func tune(net.Conn, time.Duration) {}

// limitSegments does nothing here, and leaves path MTU discovery to the system.
func limitSegments(string, string, syscall.RawConn) error { return nil }
