package linux

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// networkOrder converts a protocol number to the byte order that the kernel expects in a link-layer address.
func networkOrder(v uint16) uint16 {
	return binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, v))
}

// A wire is a raw socket on one interface.
type wire struct {
	fd    int
	index int
	late  int // frames that were read after a deadline
}

// maxLate caps the frames read after a deadline, because on a busy network there is always another frame.
const maxLate = 4096

// openWire opens a raw socket. With a protocol it can also receive; without one it can only send.
func openWire(i *netInterface, protocol uint16) (*wire, error) {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("open a raw socket: %w", err)
	}
	w := &wire{fd: fd, index: i.index}
	if err := unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: networkOrder(protocol), Ifindex: i.index}); err != nil {
		w.close()
		return nil, fmt.Errorf("bind a raw socket to %s: %w", i.name, err)
	}
	return w, nil
}

// close does not wait, because the kernel takes tens of milliseconds to release such a socket, and the move of an
// address would be that much slower.
func (w *wire) close() { go func() { _ = unix.Close(w.fd) }() }

// joinMulticast makes the interface receive frames to a multicast address.
func (w *wire) joinMulticast(mac net.HardwareAddr) error {
	m := &unix.PacketMreq{Ifindex: int32(w.index), Type: unix.PACKET_MR_MULTICAST, Alen: uint16(len(mac))}
	copy(m.Address[:], mac)
	return unix.SetsockoptPacketMreq(w.fd, unix.SOL_PACKET, unix.PACKET_ADD_MEMBERSHIP, m)
}

func (w *wire) send(frame []byte) error {
	return unix.Sendto(w.fd, frame, 0, &unix.SockaddrLinklayer{Ifindex: w.index})
}

// receive waits until the deadline for the next frame from another host. It returns nil once the deadline has passed
// and nothing is queued. Frames that arrived in time count, even if this process was delayed and reads them late.
func (w *wire) receive(ctx context.Context, deadline time.Time) ([]byte, error) {
	buf := make([]byte, 2048)
	for {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		left := time.Until(deadline)
		if left > 0 {
			_, err := unix.Poll([]unix.PollFd{{Fd: int32(w.fd), Events: unix.POLLIN}}, int(min(left, 20*time.Millisecond).Milliseconds())+1)
			if err != nil && !errors.Is(err, unix.EINTR) {
				return nil, fmt.Errorf("wait for a frame: %w", err)
			}
		} else if w.late++; w.late > maxLate {
			return nil, nil
		}
		n, from, err := unix.Recvfrom(w.fd, buf, 0)
		if errors.Is(err, unix.EAGAIN) && left <= 0 {
			return nil, nil
		}
		if errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("receive a frame: %w", err)
		}
		if ll, ok := from.(*unix.SockaddrLinklayer); ok && ll.Pkttype == unix.PACKET_OUTGOING {
			continue
		}
		return buf[:n], nil
	}
}

// inUse probes once for a host with the address, and returns that host's hardware address if it answers in time.
// Answers from the machine's own interfaces do not count. Interfaces without neighbours (loopback, tunnels) are not
// probed.
func inUse(ctx context.Context, i *netInterface, own []net.HardwareAddr, addr netip.Addr, wait time.Duration) (net.HardwareAddr, error) {
	if !i.broadcast || wait < 0 {
		return nil, nil
	}
	probe, protocol, claim := ARPProbe(i.mac, addr), uint16(EtherARP), ARPSender
	if addr.Is6() {
		probe, protocol, claim = neighbourProbe(i.mac, addr), EtherIPv6, neighbourClaim
	}
	w, err := openWire(i, protocol)
	if err != nil {
		return nil, err
	}
	defer w.close()
	if addr.Is6() {
		if err := w.joinMulticast(AllNodesMAC); err != nil {
			return nil, fmt.Errorf("listen for neighbour advertisements on %s: %w", i.name, err)
		}
	}
	if err := w.send(probe); err != nil {
		return nil, fmt.Errorf("send an address probe on %s: %w", i.name, err)
	}
	deadline := time.Now().Add(wait)
	for {
		frame, err := w.receive(ctx, deadline)
		if err != nil || frame == nil {
			return nil, err
		}
		if mac, who, ok := claim(frame); ok && who == addr && !contains(own, mac) {
			return append(net.HardwareAddr(nil), mac...), nil
		}
	}
}

func contains(list []net.HardwareAddr, mac net.HardwareAddr) bool {
	for _, m := range list {
		if string(m) == string(mac) {
			return true
		}
	}
	return false
}

// speakers are the sockets that only send, by the index of their interface. They stay open, because the kernel would
// block a thread for each one that is closed, and a node announces hundreds of addresses at once.
type speakers struct {
	mu    sync.Mutex
	wires map[int]*wire
}

func (s *speakers) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.wires {
		w.close()
	}
	s.wires = nil
}

// announce tells all neighbours on the interface that the address is here.
func (s *speakers) announce(i *netInterface, addr netip.Addr) (err error) {
	if !i.broadcast {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.wires[i.index]
	if w == nil {
		if w, err = openWire(i, 0); err != nil {
			return err
		}
		if s.wires == nil {
			s.wires = map[int]*wire{}
		}
		s.wires[i.index] = w
	}
	list := gratuitousARP
	if addr.Is6() {
		list = func(mac net.HardwareAddr, a netip.Addr) [][]byte {
			return [][]byte{unsolicitedAdvertisement(mac, a)}
		}
	}
	for _, f := range list(i.mac, addr) {
		if err := w.send(f); err != nil {
			delete(s.wires, i.index) // the interface may be gone, or the socket may keep an error of the past
			w.close()
			return fmt.Errorf("announce %s on %s: %w", addr, i.name, err)
		}
	}
	return nil
}
