package portcheck

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

var (
	loopback4 = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	loopback6 = netip.IPv6Loopback()
)

// maxResolved bounds the addresses of a name that are tried.
const maxResolved = 8

// A route lists the addresses to try, in order. The first that takes the connection gives the answer.
type route struct {
	try []netip.Addr // never empty
	// here means that this node has them all, and itself that they stand for the node and not for one address.
	here, itself bool
	// away lists the service addresses that were meant, but that this node does not have now.
	away []netip.Addr
}

// route decides where a question goes.
func (c Checker) route(ctx context.Context, q Question) (route, error) {
	named, err := c.resolve(ctx, q.Destination())
	if err != nil {
		return route{}, err
	}
	local, err := c.local()
	if err != nil {
		return route{}, fmt.Errorf("list this node's addresses: %w", err)
	}
	isHere := func(a netip.Addr) bool { return slices.Contains(local, a) }
	service := q.Place.Service
	if len(named) > 0 {
		if service = only(named, func(a netip.Addr) bool { return slices.Contains(service, a) }); len(service) == 0 {
			elsewhere := slices.ContainsFunc(named, func(a netip.Addr) bool { return !a.IsLoopback() && !isHere(a) })
			return route{try: named, here: !elsewhere}, nil
		}
	}
	r := route{try: only(service, isHere), here: true, away: only(service, func(a netip.Addr) bool { return !isHere(a) })}
	if r.itself = q.EveryNode || len(r.try) == 0; r.itself {
		r.try = slices.Concat(r.try, []netip.Addr{loopback4, loopback6}, only(q.Place.Own, isHere))
	}
	return r, nil
}

func only(list []netip.Addr, keep func(netip.Addr) bool) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(list), func(a netip.Addr) bool { return !keep(a) })
}

// resolve returns the addresses of a host, and none for "". It asks no name server for localhost.
func (c Checker) resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	if host == "" {
		return nil, nil
	}
	if a, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{a.Unmap()}, nil
	}
	if strings.EqualFold(host, "localhost") {
		return []netip.Addr{loopback4, loopback6}, nil
	}
	lookUp := c.Resolve
	if lookUp == nil {
		lookUp = func(ctx context.Context, name string) ([]netip.Addr, error) {
			return net.DefaultResolver.LookupNetIP(ctx, "ip", name)
		}
	}
	list, err := lookUp(ctx, host)
	var dns *net.DNSError
	switch {
	case errors.As(err, &dns) && dns.IsNotFound, err == nil && len(list) == 0:
		return nil, fmt.Errorf("the name %s is not known on this node", host)
	case err != nil:
		return nil, fmt.Errorf("no name server has answered for %s; add the name to /etc/hosts, or set HOST", host)
	}
	var out []netip.Addr
	for _, a := range list[:min(len(list), maxResolved)] {
		out = append(out, a.Unmap())
	}
	return out, nil
}

func (c Checker) local() ([]netip.Addr, error) {
	if c.Local != nil {
		return c.Local()
	}
	all, err := net.InterfaceAddrs()
	var out []netip.Addr
	for _, x := range all {
		if n, ok := x.(*net.IPNet); ok {
			a, _ := netip.AddrFromSlice(n.IP) // an invalid address matches none
			out = append(out, a.Unmap())
		}
	}
	return out, err
}
