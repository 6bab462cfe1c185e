//go:build unix

package tcpconn

import (
	"errors"
	"fmt"
	"net/netip"

	"golang.org/x/sys/unix"
)

// SendACKs sends the remote end of each connection one segment that provokes an answer. If this machine has no such
// connection, its kernel replies to the answer with a reset. A connection that does exist is not disturbed. All
// connections must have the same local address. If this machine does not have that address, nothing is sent.
//
// number is one of Numbers. Any single one may be correct by chance, or be dropped by the client's firewall.
func SendACKs(conns []Conn, number uint32) error {
	if len(conns) == 0 {
		return nil
	}
	from := conns[0].Local().Addr()
	fd, err := rawSocket(from)
	if err != nil {
		return fmt.Errorf("open a raw socket for address %s: %w", from, err)
	}
	defer unix.Close(fd)
	var failed error
	for _, c := range conns {
		if c.local != conns[0].local {
			return errors.New("send segments from several addresses at once")
		}
		err := unix.Sendto(fd, ackSegment(c, number), 0, sockaddr(c.Remote().Addr()))
		if err != nil && failed == nil { // the others may be reached
			failed = fmt.Errorf("send a segment from %s to %s: %w", from, c.Remote().Addr(), err)
		}
	}
	return failed
}

// rawSocket opens a socket that sends from the address, and lets the kernel write the IP headers.
func rawSocket(from netip.Addr) (int, error) {
	family := unix.AF_INET
	if from.Is6() {
		family = unix.AF_INET6
	}
	fd, err := unix.Socket(family, unix.SOCK_RAW, unix.IPPROTO_TCP)
	if err != nil {
		return 0, err
	}
	unix.CloseOnExec(fd)
	err = errors.Join(unix.SetNonblock(fd, true), receiveNothing(fd), unix.Bind(fd, sockaddr(from)))
	if err != nil {
		_ = unix.Close(fd)
		return 0, err
	}
	return fd, nil
}

func sockaddr(a netip.Addr) unix.Sockaddr {
	if a.Is4() {
		return &unix.SockaddrInet4{Addr: a.As4()}
	}
	return &unix.SockaddrInet6{Addr: a.As16()}
}
