package gossip

import (
	"errors"
	"net"
	"syscall"
)

// raiseBuffers lets the socket carry the largest packet. By default AIX sends at most 9,216 bytes, and queues 42,080.
// Buffers that are larger already stay as they are.
func raiseBuffers(c net.PacketConn) error {
	socket, ok := c.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return err
	}
	var errs []error
	err = raw.Control(func(fd uintptr) {
		for option, least := range map[int]int{syscall.SO_SNDBUF: maxPacket, syscall.SO_RCVBUF: 3 * maxPacket} {
			if size, err := syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, option); err != nil || size < least {
				errs = append(errs, syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, option, least))
			}
		}
	})
	return errors.Join(append(errs, err)...)
}
