//go:build !linux

package tcpconn

import (
	"golang.org/x/sys/unix"
)

// Kernel returns a System that can only send.
func Kernel() System { return System{SendACKs: SendACKs} }

// receiveNothing stops a raw socket from queueing many of the copies that it gets of incoming packets for its address.
func receiveNothing(fd int) error {
	return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, 2048)
}
