package tcpconn

import "net/netip"

// A Listener is a socket that accepts connections.
type Listener struct {
	At    netip.AddrPort // with an unspecified address if it listens on all
	Inode uint32
	// Queued counts the connections that the kernel has completed and the application has not accepted yet.
	Queued int
}

// Serves reports whether the listener may get the connections to an address. One on all IPv6 addresses usually gets
// IPv4 too.
func (l Listener) Serves(a netip.Addr) bool {
	own := l.At.Addr()
	return own == a || own.IsUnspecified() && (own.Is6() || a.Is4())
}

// Excludes reports whether the kernel would refuse to bind a socket beside the listener.
func (l Listener) Excludes(at netip.AddrPort) bool {
	return l.At.Port() == at.Port() && (l.Serves(at.Addr()) || at.Addr().IsUnspecified() && at.Addr().Is4() == l.At.Addr().Is4())
}

// An Answer is what a port says to a SYN.
type Answer string

const (
	Open   Answer = "open"
	Closed Answer = "closed" // a reset
	Silent Answer = "silent" // also if a firewall rejects by ICMP
)
