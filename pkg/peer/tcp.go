package peer

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"time"
)

// userTimeout is how long sent data may remain unacknowledged by the remote kernel. That kernel acknowledges however
// busy its processes are, so a timeout points to the path or the machine, not to load.
const userTimeout = time.Second

// segment is the maximum payload of a packet between nodes. Packets of 576 bytes pass everywhere, because every IPv4
// host must accept them (RFC 1122, 3.3.2 and 4.2.2.6). A switch port or tunnel with too small an MTU silently drops
// large packets, and Linux does not probe for that by default (net.ipv4.tcp_mtu_probing is 0), so heartbeats would
// continue while no change ever arrives. Nodes exchange little data, so small packets cost next to nothing. The
// dialler's setting applies in both directions.
const segment = 536

// keepAlive detects idle connections whose other side has vanished.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 2 * time.Second, Interval: time.Second, Count: 3}

func dialTCP(ctx context.Context, address string) (net.Conn, error) {
	return dialFrom(ctx, netip.Addr{}, address)
}

// dialer is like dialTCP, but dials from the local address that source returns for each target. If this machine does
// not currently have that address, the system chooses one.
func dialer(source func(address string) netip.Addr) func(context.Context, string) (net.Conn, error) {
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
	d := net.Dialer{KeepAliveConfig: keepAlive, Control: limitSegments}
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
	lc := net.ListenConfig{KeepAliveConfig: keepAlive, Control: limitSegments}
	l, err := lc.Listen(context.Background(), "tcp", address)
	if err != nil {
		return nil, err
	}
	return tuned{l}, nil
}

type tuned struct{ net.Listener }

func (t tuned) Accept() (net.Conn, error) {
	c, err := t.Listener.Accept()
	if err == nil {
		tune(c, userTimeout)
	}
	return c, err
}
