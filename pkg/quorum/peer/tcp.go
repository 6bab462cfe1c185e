package peer

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// How long sent data may remain unacknowledged by the remote kernel.
const (
	// userTimeout only clears away what is left. A kernel cannot tell a slow path from a dead one, but a link can.
	userTimeout = lease.LongestAnswer
	// briefTimeout is for clients of the API, and for closed connections, whose requests must not arrive long after
	// their callers gave up.
	briefTimeout = time.Second
)

// segment is the maximum payload of a packet between nodes. Packets of 576 bytes pass everywhere, because every IPv4
// host must accept them (RFC 1122, 3.3.2 and 4.2.2.6). A switch port or tunnel with too small an MTU silently drops
// large packets, and Linux does not probe for that by default (net.ipv4.tcp_mtu_probing is 0), so heartbeats would
// continue while no change ever arrives. Nodes exchange little data, so small packets cost next to nothing. The
// dialler's setting applies in both directions.
const segment = 536

// keepAlive detects idle connections whose other side has vanished.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 2 * time.Second, Interval: time.Second, Count: int(userTimeout / time.Second)}

// prepare sets the options that must hold from a connection's first packet.
func prepare(network, address string, c syscall.RawConn) error {
	return errors.Join(limitSegments(network, address, c), host.RaisePriority(network, address, c))
}

// clearPriority makes a connection ordinary traffic.
func clearPriority(c net.Conn) {
	if raw := socketOf(c); raw != nil {
		host.ClearPriority(raw)
	}
}

// socketOf returns nil unless c is an open TCP connection.
func socketOf(c net.Conn) syscall.RawConn {
	if t, ok := c.(*net.TCPConn); ok {
		if raw, err := t.SyscallConn(); err == nil {
			return raw
		}
	}
	return nil
}

func dialTCP(ctx context.Context, address string) (net.Conn, error) {
	return dialFrom(ctx, netip.Addr{}, address)
}

// Dialer returns a function that dials from the local address that source returns for each target. If this machine does
// not currently have that address, the system chooses one.
func Dialer(source func(address string) netip.Addr) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, address string) (net.Conn, error) {
		c, err := dialFrom(ctx, source(address), address)
		if errors.Is(err, syscall.EADDRNOTAVAIL) {
			return dialTCP(ctx, address)
		}
		return c, err
	}
}

// dialFrom relies on Go to set TCP_NODELAY.
func dialFrom(ctx context.Context, from netip.Addr, address string) (net.Conn, error) {
	d := net.Dialer{KeepAliveConfig: keepAlive, Control: prepare}
	if from.IsValid() {
		d.LocalAddr = net.TCPAddrFromAddrPort(netip.AddrPortFrom(from, 0))
	}
	c, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	tune(c, userTimeout)
	return c, nil
}

func listenTCP(address string) (net.Listener, error) {
	lc := net.ListenConfig{KeepAliveConfig: keepAlive, Control: prepare}
	l, err := lc.Listen(context.Background(), "tcp", address)
	if err != nil {
		return nil, err
	}
	return tuned{l}, nil
}

type tuned struct{ net.Listener }

func (t tuned) Accept() (net.Conn, error) {
	c, err := t.Listener.Accept()
	if raw := socketOf(c); raw != nil {
		_ = host.RaisePriority("", "", raw) // not all of it is inherited
		tune(c, userTimeout)
	}
	return c, err
}
