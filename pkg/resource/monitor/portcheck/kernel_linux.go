package portcheck

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/tcpconn"
)

// The layout of sock_diag(7), and the states of a connection that waits to be accepted.
const (
	sockDiagByFamily                    = 20
	requestSize, answerSize             = 56, 72
	stateAt, inodeAt                    = 1, 68
	established, synReceived, closeWait = 1, 3, 8
)

// inQueue reports whether the server's side of a connection within this node still waits to be accepted. Such a socket
// has no inode yet. The kernel finds it by its addresses, so the cost does not grow with the number of connections.
func inQueue(client, server netip.AddrPort) (queued, known bool) {
	fd, err := syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_RAW|syscall.SOCK_CLOEXEC, syscall.NETLINK_INET_DIAG)
	if err != nil {
		return false, false
	}
	defer syscall.Close(fd)
	if syscall.Sendto(fd, diagRequest(client, server), 0, &syscall.SockaddrNetlink{Family: syscall.AF_NETLINK}) != nil {
		return false, false
	}
	buf := make([]byte, 4096)
	n, _, err := syscall.Recvfrom(fd, buf, syscall.MSG_DONTWAIT) // the kernel has answered during the send
	if err != nil || n < syscall.NLMSG_HDRLEN+answerSize || binary.NativeEndian.Uint16(buf[4:]) != sockDiagByFamily {
		return false, false
	}
	answer := buf[syscall.NLMSG_HDRLEN:n]
	switch answer[stateAt] {
	case established, synReceived, closeWait:
		return binary.NativeEndian.Uint32(answer[inodeAt:]) == 0, true
	}
	return false, false // it is closing, or the kernel has found only the listener
}

func diagRequest(client, server netip.AddrPort) []byte {
	b := make([]byte, syscall.NLMSG_HDRLEN+requestSize)
	binary.NativeEndian.PutUint32(b, uint32(len(b)))
	binary.NativeEndian.PutUint16(b[4:], sockDiagByFamily)
	binary.NativeEndian.PutUint16(b[6:], syscall.NLM_F_REQUEST)
	r := b[syscall.NLMSG_HDRLEN:]
	r[0], r[1] = syscall.AF_INET6, syscall.IPPROTO_TCP
	if server.Addr().Is4() {
		r[0] = syscall.AF_INET
	}
	binary.NativeEndian.PutUint32(r[4:], ^uint32(0)) // in any state
	binary.BigEndian.PutUint16(r[8:], server.Port())
	binary.BigEndian.PutUint16(r[10:], client.Port())
	copy(r[12:28], server.Addr().AsSlice())
	copy(r[28:44], client.Addr().Unmap().AsSlice())
	binary.NativeEndian.PutUint64(r[48:], ^uint64(0)) // with any cookie
	return b
}

// listensAt reports whether a process listens at an address that the node does not have, as ip_nonlocal_bind allows.
// With SO_REUSEADDR a bind fails only because of a listener, and does not keep a server from starting meanwhile.
func listensAt(at netip.AddrPort) bool {
	family := syscall.AF_INET6
	var address syscall.Sockaddr = &syscall.SockaddrInet6{Port: int(at.Port()), Addr: at.Addr().As16()}
	if at.Addr().Is4() {
		family, address = syscall.AF_INET, &syscall.SockaddrInet4{Port: int(at.Port()), Addr: at.Addr().As4()}
	}
	fd, err := syscall.Socket(family, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer syscall.Close(fd)
	if syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) != nil ||
		syscall.SetsockoptInt(fd, syscall.SOL_IP, syscall.IP_FREEBIND, 1) != nil {
		return false
	}
	return errors.Is(syscall.Bind(fd, address), syscall.EADDRINUSE)
}

func stillServes(port uint16, within time.Duration) bool { return tcpconn.StillServes(port, within) }

func stillAnswers(port uint16, within time.Duration) bool { return tcpconn.StillAnswers(port, within) }
