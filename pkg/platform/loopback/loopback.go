// Package loopback is a stand-in for a network, for the self-test: several nodes share 127.0.0.1, because a user who is
// not root can have no other address. Node N has the address 192.0.2.N, which never reaches a wire, and its ports are
// N*Stride higher than they seem.
package loopback

import (
	"context"
	"fmt"
	"math"
	"net"
	"net/netip"
)

// Stride is the distance between the ports of two nodes.
const Stride = 10

// Subnet has the addresses of the nodes. It is reserved for examples (RFC 5737).
var Subnet = netip.MustParsePrefix("192.0.2.0/24")

// Address returns that of node n, counted from 1.
func Address(n uint8) netip.Addr {
	a := Subnet.Addr().As4()
	a[3] = n
	return netip.AddrFrom4(a)
}

// Real returns what stands for an address and port of a node.
func Real(address string) (netip.AddrPort, error) {
	a, err := netip.ParseAddrPort(address)
	if err != nil || !Subnet.Contains(a.Addr()) {
		return netip.AddrPort{}, fmt.Errorf("a node with loopback: true reaches only addresses in %s, not %s", Subnet, address)
	}
	port := int(a.Port()) + Stride*int(a.Addr().As4()[3])
	if port > math.MaxUint16 {
		return netip.AddrPort{}, fmt.Errorf("the port of %s is too high for a node with loopback: true", address)
	}
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), uint16(port)), nil
}

// Dial connects to a node.
func Dial(ctx context.Context, address string) (net.Conn, error) {
	to, err := Real(address)
	if err != nil {
		return nil, err
	}
	return new(net.Dialer).DialContext(ctx, "tcp", to.String())
}

// Listen accepts a node's connections.
func Listen(address string) (net.Listener, error) {
	at, err := Real(address)
	if err != nil {
		return nil, err
	}
	return net.Listen("tcp", at.String())
}

// ListenPacket opens a node's UDP port. It takes packets only from the same port of other nodes.
func ListenPacket(address string) (net.PacketConn, error) {
	at, err := Real(address)
	if err != nil {
		return nil, err
	}
	c, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(at))
	if err != nil {
		return nil, err
	}
	return packets{c, c, netip.MustParseAddrPort(address).Port()}, nil
}

type packets struct {
	net.PacketConn
	udp  *net.UDPConn
	port uint16 // as it seems
}

func (p packets) WriteTo(b []byte, address net.Addr) (int, error) {
	to, err := Real(address.String())
	if err != nil {
		return 0, err
	}
	return p.udp.WriteToUDPAddrPort(b, to)
}

func (p packets) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		n, from, err := p.udp.ReadFromUDPAddrPort(b)
		if err != nil {
			return 0, nil, err
		}
		if above := int(from.Port()) - int(p.port); above > 0 && above%Stride == 0 && above/Stride <= math.MaxUint8 {
			return n, net.UDPAddrFromAddrPort(netip.AddrPortFrom(Address(uint8(above/Stride)), p.port)), nil
		}
	}
}
