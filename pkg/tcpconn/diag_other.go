//go:build !linux

package tcpconn

import (
	"golang.org/x/sys/unix"
)

// Kernel returns a System that can only send.
func Kernel() System { return System{SendACKs: SendACKs} }

// receiveNothing keeps a raw socket, which gets a copy of what comes for its address, from queueing much of it.
func receiveNothing(fd int) error {
	return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, 2048)
}
