package pgserver

import (
	"context"
	"errors"
	"net"
	"net/netip"
)

// resolve returns the addresses of a name. One that is known not to exist has none, and that is no error.
func resolve(ctx context.Context, name string) ([]netip.Addr, error) {
	if address, err := netip.ParseAddr(name); err == nil { // the resolver would add 0.0.0.0 to ::
		return []netip.Addr{address}, nil
	}
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", name)
	if e, ok := errors.AsType[*net.DNSError](err); ok && e.IsNotFound {
		return nil, nil
	}
	for i := range found {
		found[i] = found[i].Unmap()
	}
	return found, err
}
