// Package tcpconn lists and closes the TCP connections of this machine's addresses. It also makes clients notice that
// their connection to a lost machine no longer exists, and finds out whether ports listen and can be reached. It makes
// no decisions: the caller chooses the addresses and connections.
package tcpconn

import (
	"context"
	"net/netip"
	"time"
)

// A Conn is one TCP connection. It is comparable, and is kept small because there may be many.
type Conn struct {
	local, remote         [16]byte // IPv4 as IPv4-mapped IPv6
	localPort, remotePort uint16
}

// New creates a Conn from its two ends.
func New(local, remote netip.AddrPort) Conn {
	return Conn{local.Addr().As16(), remote.Addr().As16(), local.Port(), remote.Port()}
}

// Local is this machine's end.
func (c Conn) Local() netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom16(c.local).Unmap(), c.localPort)
}

// Remote returns the other end.
func (c Conn) Remote() netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom16(c.remote).Unmap(), c.remotePort)
}

func (c Conn) String() string { return c.Local().String() + " - " + c.Remote().String() }

// A System holds the operations on this machine's TCP connections. Unsupported ones are nil.
type System struct {
	// List returns up to MaxListed open connections of the local addresses.
	List func(addresses []netip.Addr) ([]Conn, error)
	// Opened returns a counter that changes when a connection opens.
	Opened func() (uint64, error)
	// Close closes the connections that an application has left open on a local address, so that the remote ends are
	// reset. It returns all connections that were open before, including those already closing, and the number that it
	// closed. It stops when ctx is done.
	Close func(ctx context.Context, address netip.Addr) (open []Conn, closed int, err error)
	// SendACKs makes the remote ends notice that this machine does not have their connections. See the function
	// SendACKs.
	SendACKs func(list []Conn, number uint32) error
	// Took runs a function and returns the processor time that it used. If Took is nil, elapsed time is used instead.
	Took func(func()) time.Duration

	// Listeners lists the listening sockets.
	Listeners func() ([]Listener, error)
	// Unaccepted returns some of the connections that wait in the queues of a port.
	Unaccepted func(port uint16) ([]Conn, error)
	// Ephemeral returns the range from which the kernel gives out ports.
	Ephemeral func() (first, last uint16, err error)
	// Knock sends a SYN to each port, and waits for the answers. No application sees it. from may be the zero address.
	Knock func(ctx context.Context, from, to netip.Addr, ports []uint16, wait time.Duration) (map[uint16]Answer, error)
	// Resets counts the resets that TCP has sent. Those of a firewall are not among them.
	Resets func() (uint64, error)
}

// MaxListed bounds what one List returns.
const MaxListed = 100_000
