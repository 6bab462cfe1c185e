package linux

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/executor"
)

// sourceProtocol marks the routes by which an address is made the source, in the field where `ip route` shows "proto".
const sourceProtocol = 73

// Metrics of the twins: of the first halves of a destination, which is worse than that of any route in practice; and of the
// first twin of an IPv6 host route, of which maxSources are better than a Steerer's.
const (
	halfMetric   = 1_000_000
	sourceMetric = 32
	maxSources   = sixMetric - sourceMetric
)

// How an address is made the source. Each route of the main table that leads out through one of the network's interfaces, and belongs to
// the network, gets a twin that is preferred to it and says "src". The twin is two routes, one for each half of the destination
// (0.0.0.0/1 and 128.0.0.0/1 for the default route). So it wins by its length, and `ip route del`, `add` and `replace`, or a DHCP client,
// find the original where they expect it. A route to one host has no halves: its twin stands before it (IPv4), or has a better metric.
//
// Nothing that somebody else made is changed or deleted. When an IPv4 address leaves, the kernel deletes every route that has it as its
// source, so that nothing is left behind whoever takes it away. It does that only in the main table, which is why the twins have no table
// of their own. Of an IPv6 route it takes away the source only, and the twin goes with the next look.
//
// It holds for what is routed by the main table, not for policy routing, and not for routes with several next hops.

// KeepSources makes the source of what leaves on each network what it should be, and takes back what was made for others. It is called again
// and again, because routes come and go (DHCP, router advertisements, a Steerer), and changes nothing when nothing is to be done.
func KeepSources(networks []SourceNetwork) error { return keepSources(networks, true) }

func keepSources(networks []SourceNetwork, all bool) error {
	changes.Lock()
	defer changes.Unlock()
	list, err := interfaces()
	if err != nil {
		return err
	}
	routes, err := retryDump(func() ([]netlink.Route, error) {
		return netlink.RouteListFiltered(netlink.FAMILY_ALL, &netlink.Route{Table: unix.RT_TABLE_MAIN}, netlink.RT_FILTER_TABLE)
	})
	if err != nil {
		return fmt.Errorf("list the routes: %w", err)
	}
	var errs []error
	drop, add := planSources(list, routes, networks, all)
	for _, r := range drop {
		if err := netlink.RouteDel(&r); err != nil && !errors.Is(err, unix.ESRCH) {
			errs = append(errs, fmt.Errorf("remove the route %s: %w", r, err))
		}
	}
	for _, r := range add {
		if err := netlink.RouteAddEcmp(&r); err != nil && !errors.Is(err, unix.EEXIST) {
			errs = append(errs, fmt.Errorf("add the route %s: %w", r, err))
		}
	}
	return errors.Join(errs...)
}

// A wantedSource is a network's source of one family.
type wantedSource struct {
	addr   netip.Addr
	subnet netip.Prefix // the network's, as the node has it
	links  map[int]*netInterface
	avoid  []netip.Addr
}

// wantedSources says what the networks' sources are here, as it stands. Of a family of which the node has none there is an entry without
// an address.
func wantedSources(list []*netInterface, networks []SourceNetwork) []wantedSource {
	var out []wantedSource
	for _, n := range networks {
		links := map[int]*netInterface{}
		for _, i := range list {
			if slices.Contains(n.Interfaces, i.name) {
				links[i.index], i.inward = i, false
			}
		}
		for _, six := range []bool{false, true} {
			w := wantedSource{links: links, avoid: n.Avoid}
			for _, a := range n.Sources {
				if a.Is6() == six && !w.addr.IsValid() && len(holders(list, a)) > 0 {
					w.addr = a
				}
			}
			if w.addr.IsValid() {
				w.subnet = subnetOf(list, links, w.addr)
				out = append(out, w)
			}
		}
	}
	return out
}

// subnetOf is the subnet in which an address of this node lies: that of another address on the interfaces, else its own.
func subnetOf(list []*netInterface, links map[int]*netInterface, addr netip.Addr) netip.Prefix {
	for _, i := range list {
		if links[i.index] == nil {
			continue
		}
		for _, own := range i.addresses {
			if own.prefix.Addr() != addr && !own.prefix.IsSingleIP() && own.prefix.Masked().Contains(addr) {
				return own.prefix.Masked()
			}
		}
	}
	own, _ := holders(list, addr)[0].carries(addr)
	return own.prefix.Masked()
}

// concerns reports whether a route leads out on the network.
func (w *wantedSource) concerns(r *netlink.Route) bool {
	if w.links[r.LinkIndex] == nil || !steerable(*r) || (r.Family == netlink.FAMILY_V6) != w.addr.Is6() {
		return false
	}
	if src, ok := netip.AddrFromSlice(r.Src); ok && !w.subnet.Contains(src.Unmap()) && !slices.Contains(w.avoid, src.Unmap()) {
		return false // somebody wants it to come from elsewhere, or it is another network's
	}
	if gw, ok := netip.AddrFromSlice(r.Gw); ok {
		return w.subnet.Contains(gw.Unmap()) || gw.IsLinkLocalUnicast()
	}
	if r.Dst == nil || r.Protocol != unix.RTPROT_KERNEL {
		return true
	}
	ip, ok := netip.AddrFromSlice(r.Dst.IP)
	bits, _ := r.Dst.Mask.Size()
	return ok && netip.PrefixFrom(ip.Unmap(), bits).Overlaps(w.subnet)
}

// satisfied reports whether what takes the route comes from a right address anyway.
func (w *wantedSource) satisfied(r *netlink.Route) bool {
	src, ok := netip.AddrFromSlice(r.Src)
	if src = src.Unmap(); ok && src == w.addr {
		return true
	}
	if len(w.avoid) == 0 {
		return false
	}
	if ok {
		return !slices.Contains(w.avoid, src)
	}
	if w.addr.Is6() {
		return true // an address to avoid is put there as one that is not preferred
	}
	for _, own := range w.links[r.LinkIndex].addresses { // the kernel takes a primary address
		if !own.secondary && slices.Contains(w.avoid, own.prefix.Addr()) {
			return false
		}
	}
	return true
}

// planSources says which routes must go and which must come, in this order. With all it speaks for all routes that were ever made here, else
// only for those on the networks' interfaces.
//
// Of the routes to one destination the kernel takes the first: twins are made for the first and those that follow it, until one comes
// that must not have one. So which interface is taken never changes by them.
func planSources(list []*netInterface, routes []netlink.Route, networks []SourceNetwork, all bool) (drop, add []netlink.Route) {
	wanted := wantedSources(list, networks)
	ours := map[int]bool{}
	for _, i := range list {
		for _, n := range networks {
			ours[i.index] = ours[i.index] || slices.Contains(n.Interfaces, i.name)
		}
	}
	type way struct{ others, have []netlink.Route }
	ways, order := map[string]*way{}, []string{}
	late := map[string]bool{} // ways on which a twin stands behind what it should stand before
	for _, r := range routes {
		if dst := destinationOf(&r); r.Protocol != sourceProtocol && (dst.Addr().IsLinkLocalUnicast() || dst.Addr().IsMulticast()) {
			continue
		}
		key := wayKey(&r)
		w := ways[key]
		if w == nil {
			w = &way{}
			ways[key], order = w, append(order, key)
		}
		if r.Protocol == sourceProtocol {
			w.have = append(w.have, r)
			late[key] = late[key] || len(w.others) > 0 && r.Family == netlink.FAMILY_V4 && !isHalf(&r)
		} else {
			w.others = append(w.others, r)
		}
	}
	for _, key := range order {
		w := ways[key]
		if !all && !slices.ContainsFunc(slices.Concat(w.others, w.have), func(r netlink.Route) bool { return ours[r.LinkIndex] }) {
			continue
		}
		var theirs []netlink.Route // of networks of which nothing is said now
		for _, r := range w.have {
			if !all && !ours[r.LinkIndex] {
				theirs = append(theirs, r)
			}
		}
		want := twinsOf(w.others, theirs, wanted)
		slices.SortStableFunc(w.have, func(a, b netlink.Route) int {
			return cmp.Or(a.Priority-b.Priority, destinationOf(&a).Addr().Compare(destinationOf(&b).Addr()))
		})
		same := func(a, b netlink.Route) bool { return routeKey(a) == routeKey(b) }
		if slices.EqualFunc(w.have, want, same) && !late[key] {
			continue
		}
		drop = append(drop, w.have...)
		slices.Reverse(want) // each comes before those that are there
		add = append(add, want...)
	}
	return drop, add
}

// wayKey is the same for routes among which the kernel takes the best, and for their twins.
func wayKey(r *netlink.Route) string {
	dst := destinationOf(r)
	if isHalf(r) {
		dst = netip.PrefixFrom(dst.Addr(), dst.Bits()-1).Masked()
	}
	if dst.IsSingleIP() && dst.Addr().Is4() {
		return fmt.Sprintf("%s tos %d metric %d", dst, r.Tos, r.Priority)
	}
	return fmt.Sprintf("%s tos %d", dst, r.Tos)
}

func isHalf(r *netlink.Route) bool {
	return r.Protocol == sourceProtocol && r.Priority >= halfMetric && r.Priority < halfMetric+maxSources
}

func destinationOf(r *netlink.Route) netip.Prefix {
	addr, bits := netip.IPv6Unspecified(), 0
	if r.Dst != nil {
		addr, _ = netip.AddrFromSlice(r.Dst.IP)
		bits, _ = r.Dst.Mask.Size()
	}
	if r.Family == netlink.FAMILY_V4 {
		if addr = addr.Unmap(); !addr.Is4() {
			addr = netip.IPv4Unspecified()
		}
	}
	return netip.PrefixFrom(addr, bits)
}

func halvesOf(p netip.Prefix) [2]netip.Prefix {
	b := p.Addr().AsSlice()
	b[p.Bits()/8] |= 0x80 >> (p.Bits() % 8)
	upper, _ := netip.AddrFromSlice(b)
	return [2]netip.Prefix{netip.PrefixFrom(p.Addr(), p.Bits()+1), netip.PrefixFrom(upper, p.Bits()+1)}
}

// twinsOf makes the twins of the routes of one way, best first. Those of theirs are kept.
func twinsOf(others, theirs []netlink.Route, wanted []wantedSource) []netlink.Route {
	others = slices.Clone(others)
	slices.SortStableFunc(others, func(a, b netlink.Route) int { return a.Priority - b.Priority })
	var out []netlink.Route
	for _, r := range others {
		var src net.IP
		at := slices.IndexFunc(wanted, func(w wantedSource) bool { return w.concerns(&r) })
		kept := slices.IndexFunc(theirs, func(t netlink.Route) bool { return t.LinkIndex == r.LinkIndex && t.Gw.Equal(r.Gw) })
		switch {
		case at >= 0 && !wanted[at].satisfied(&r):
			src = wanted[at].addr.AsSlice()
		case at < 0 && kept >= 0:
			src = theirs[kept].Src
		}
		if src == nil || len(out) == maxSources {
			break
		}
		if slices.ContainsFunc(out, func(t netlink.Route) bool { return t.LinkIndex == r.LinkIndex && t.Gw.Equal(r.Gw) && t.Src.Equal(src) }) {
			continue // the kernel would not have it twice
		}
		t := r
		t.Protocol, t.Src, t.Flags = sourceProtocol, src, r.Flags&int(netlink.FLAG_ONLINK)
		dst := destinationOf(&r)
		if dst.IsSingleIP() {
			if r.Family == netlink.FAMILY_V6 {
				t.Priority = sourceMetric + len(out)
			}
			out = append(out, t)
			continue
		}
		t.Priority = halfMetric + len(out)/2
		for _, half := range halvesOf(dst) {
			t.Dst = ipNet(half)
			out = append(out, t)
		}
	}
	return out
}

// sourceOf says what an address's network wants of sources on this node; nil: nothing.
func sourceOf(all []*netInterface, a *executor.Address, w executor.WantedAddress) *SourceNetwork {
	if len(a.Sources) == 0 {
		return nil
	}
	n := &SourceNetwork{Network: a.Network}
	free := *a
	free.Interface = "" // what the node sends takes the network's interfaces, wherever this address is
	candidates, _, err := candidatesFor(all, &free, w)
	if err != nil {
		if candidates, _, err = candidatesFor(all, a, w); err != nil {
			return nil
		}
	}
	for _, i := range candidates {
		n.Interfaces = append(n.Interfaces, i.name)
	}
	n.Sources = parseAll(a.Sources)
	if a.NeverSource {
		n.Avoid = append(parseAll(a.Services), w.Addr)
	}
	return n
}

func parseAll(list []string) []netip.Addr {
	var out []netip.Addr
	for _, s := range list {
		if a, err := netip.ParseAddr(s); err == nil {
			out = append(out, a.Unmap())
		}
	}
	return out
}

// settleSource brings the source of what the node sends on the address's network up to date after a change of its addresses. It returns
// a clause for the operator. What cannot be done now is tried again with the next look at the networks.
func (x *Addresses) settleSource(a *executor.Address, w executor.WantedAddress) string {
	if len(a.Sources) == 0 {
		return ""
	}
	all, err := interfacesFor(a)
	if err != nil {
		return ""
	}
	n := sourceOf(all, a, w)
	if n == nil {
		return ""
	}
	if err := keepSources([]SourceNetwork{*n}, false); err != nil {
		x.log.Warn("connections of this node may not come from the address that the distribution preference asks for", "network", a.Network,
			"distribution", a.Distribution, "cause", err.Error())
		return fmt.Sprintf("; connections of this node on %s may not come from the address that %s asks for: %s", a.Network, a.Distribution,
			strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	for _, s := range wantedSources(all, []SourceNetwork{*n}) {
		if s.addr.Is4() == w.Addr.Is4() && !a.NeverSource {
			return fmt.Sprintf("; connections of this node on %s come from %s (%s)", a.Network, s.addr, a.Distribution)
		}
	}
	return ""
}
