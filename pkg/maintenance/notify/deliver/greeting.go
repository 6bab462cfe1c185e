package deliver

import (
	"context"
	"net"
	"net/netip"
	"os"
	"regexp"
	"strings"
	"time"
)

// lookupLimit is the timeout for looking up this machine's full name. An alarm must not wait for a name server that is
// down.
const lookupLimit = 2 * time.Second

var domainName = regexp.MustCompile(`^([A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?\.)+[A-Za-z]([A-Za-z0-9-]*[A-Za-z0-9])?$`)

// greeting returns the name that this machine presents to the mail server at host and port. RFC 5321, 4.1.4, requires a
// full domain name or else an address literal, and strict servers refuse all mail after a short name.
func greeting(ctx context.Context, host, port string) (string, error) {
	name, _ := os.Hostname() // without one, the address will do
	if isFullName(name) {
		return name, nil
	}
	// Connecting a UDP socket sends nothing. It only makes the kernel choose the source address.
	c, err := (&net.Dialer{}).DialContext(ctx, "udp", net.JoinHostPort(host, port))
	if err != nil {
		return "", err
	}
	defer c.Close()
	own := c.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap().WithZone("")
	var names []string
	if !own.IsLoopback() {
		ctx, cancel := context.WithTimeout(ctx, lookupLimit)
		defer cancel()
		names, _ = net.DefaultResolver.LookupAddr(ctx, own.String())
	}
	return nameOrLiteral(name, own, names), nil
}

// nameOrLiteral picks the full form of a short host name from the names of an address, or else returns the address
// literal.
func nameOrLiteral(short string, own netip.Addr, names []string) string {
	for _, name := range names {
		name = strings.TrimSuffix(name, ".")
		if first, _, _ := strings.Cut(name, "."); isFullName(name) && strings.EqualFold(first, short) {
			return name
		}
	}
	if own.Is6() {
		return "[IPv6:" + own.String() + "]"
	}
	return "[" + own.String() + "]"
}

// isFullName also rejects installers' placeholder names, because servers block them.
func isFullName(name string) bool {
	lower := strings.ToLower(name)
	return domainName.MatchString(name) && !strings.HasPrefix(lower, "localhost.") && !strings.HasSuffix(lower, ".localdomain")
}
