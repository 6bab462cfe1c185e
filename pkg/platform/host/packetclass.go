package host

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// The code in packetclass*.go marks a socket's packets as network control, so that queues which know classes send heartbeats and
// leases before bulk data. A queue without classes ignores the mark, and a socket works without it, so failures are
// ignored.

// networkControl is the code point CS6 in the upper six bits of the traffic class.
const networkControl = 48 << 2

// RaisePriority marks the socket. It fits the field Control of net.Dialer and net.ListenConfig.
func RaisePriority(_, _ string, c syscall.RawConn) error {
	mark(c, networkControl)
	return nil
}

// ClearPriority takes the mark off again.
func ClearPriority(c syscall.RawConn) { mark(c, 0) }

func mark(c syscall.RawConn, class int) {
	_ = c.Control(func(fd uintptr) {
		// An IPv6 socket may carry both families.
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_TOS, class)
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_IPV6, unix.IPV6_TCLASS, class)
		setBand(int(fd), class)
	})
}
