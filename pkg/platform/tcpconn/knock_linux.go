package tcpconn

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

const (
	flagSYN = 0x02
	flagRST = 0x04

	knocks = 3 // so that a lost packet is not taken for a firewall
)

// knock never completes a connection. The answer goes to a port on which nothing listens, so this machine's kernel
// resets it, and the application sees nothing.
func knock(ctx context.Context, from, to netip.Addr, ports []uint16, wait time.Duration) (map[uint16]Answer, error) {
	if !from.IsValid() {
		var err error
		if from, err = sourceFor(to); err != nil {
			return nil, err
		}
	}
	own, release, err := reservePort(from)
	if err != nil {
		return nil, fmt.Errorf("reserve a port at %s: %w", from, err)
	}
	defer release()
	raw, err := listenRaw(from, own)
	if err != nil {
		return nil, fmt.Errorf("open a raw socket for address %s: %w", from, err)
	}
	defer raw.Close()

	found, sequence := map[uint16]Answer{}, rand.Uint32() //nolint:gosec // it only tells our answers from older ones
	for range knocks {
		for _, port := range ports {
			if found[port] != "" {
				continue
			}
			c := New(netip.AddrPortFrom(from, own), netip.AddrPortFrom(to, port))
			if _, err := raw.WriteToIP(synSegment(c, sequence), &net.IPAddr{IP: to.AsSlice()}); err != nil {
				return nil, fmt.Errorf("send a SYN to %s: %w", c.Remote(), err)
			}
		}
		if err := awaitAnswers(raw, to, sequence, found, len(ports), wait/knocks); err != nil {
			return nil, err
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
	for _, port := range ports {
		if found[port] == "" {
			found[port] = Silent
		}
	}
	return found, nil
}

func awaitAnswers(raw *net.IPConn, to netip.Addr, sequence uint32, found map[uint16]Answer, want int, wait time.Duration) error {
	if err := raw.SetReadDeadline(time.Now().Add(wait)); err != nil {
		return err
	}
	for b := make([]byte, 256); len(found) < want; {
		n, sender, err := raw.ReadFromIP(b)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("wait for an answer from %s: %w", to, err)
		}
		if n < headerSize || !sender.IP.Equal(to.AsSlice()) || binary.BigEndian.Uint32(b[8:]) != sequence+1 {
			continue
		}
		if port := binary.BigEndian.Uint16(b); b[13]&flagRST != 0 {
			found[port] = Closed
		} else if b[13]&flagSYN != 0 {
			found[port] = Open
		}
	}
	return nil
}

func synSegment(c Conn, sequence uint32) []byte {
	b := make([]byte, headerSize)
	binary.BigEndian.PutUint16(b[0:], c.localPort)
	binary.BigEndian.PutUint16(b[2:], c.remotePort)
	binary.BigEndian.PutUint32(b[4:], sequence)
	b[12], b[13] = headerSize/4<<4, flagSYN
	binary.BigEndian.PutUint16(b[14:], 1024) // the window
	binary.BigEndian.PutUint16(b[16:], checksum(c, b))
	return b
}

// sourceFor asks the routes. Connecting a UDP socket sends nothing.
func sourceFor(to netip.Addr) (netip.Addr, error) {
	c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, 9)))
	if err != nil {
		return netip.Addr{}, fmt.Errorf("find a route to %s: %w", to, err)
	}
	defer c.Close()
	at, err := netip.ParseAddrPort(c.LocalAddr().String())
	return at.Addr().Unmap(), err
}

// reservePort binds a port without listening, so that no connection of this machine gets it meanwhile.
func reservePort(at netip.Addr) (port uint16, release func(), err error) {
	family := unix.AF_INET
	if at.Is6() {
		family = unix.AF_INET6
	}
	fd, err := unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, nil, err
	}
	release = func() { _ = unix.Close(fd) }
	if err := unix.Bind(fd, sockaddr(at)); err != nil {
		release()
		return 0, nil, err
	}
	bound, err := unix.Getsockname(fd)
	switch a := bound.(type) {
	case *unix.SockaddrInet4:
		return uint16(a.Port), release, nil //nolint:gosec // a port
	case *unix.SockaddrInet6:
		return uint16(a.Port), release, nil //nolint:gosec // a port
	}
	release()
	return 0, nil, fmt.Errorf("read the port: %w", err)
}

// listenRaw opens a socket that gets only the segments for one port, because a busy server receives millions.
func listenRaw(at netip.Addr, port uint16) (*net.IPConn, error) {
	network, skipHeader := "ip4:6", unix.SockFilter{Code: unix.BPF_LDX | unix.BPF_B | unix.BPF_MSH}
	if at.Is6() { // the filter sees no IP header
		network, skipHeader = "ip6:6", unix.SockFilter{Code: unix.BPF_LDX | unix.BPF_W | unix.BPF_IMM}
	}
	program := []unix.SockFilter{skipHeader,
		{Code: unix.BPF_LD | unix.BPF_H | unix.BPF_IND, K: 2},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: uint32(port), Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: 256},
		{Code: unix.BPF_RET | unix.BPF_K}}
	raw, err := net.ListenIP(network, &net.IPAddr{IP: at.AsSlice()})
	if err != nil {
		return nil, err
	}
	socket, err := raw.SyscallConn()
	if err == nil {
		var refused error
		err = socket.Control(func(fd uintptr) {
			refused = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: 5, Filter: &program[0]}) //nolint:gosec // a descriptor
		})
		err = errors.Join(err, refused)
	}
	if err != nil {
		_ = raw.Close()
		return nil, err
	}
	return raw, nil
}
