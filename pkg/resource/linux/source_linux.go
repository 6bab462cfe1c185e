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

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// sourceProtocol marks the routes that set the source address. `ip route` shows it as "proto".
const sourceProtocol = 73

// Metrics of the twins. The one for the first halves of a destination is worse than that of any route in practice. The
// other is for the first twin of an IPv6 host route, and leaves maxSources metrics that are better than a Steerer's.
const (
	halfMetric   = 1_000_000
	sourceMetric = 32
	maxSources   = sixMetric - sourceMetric
)

// How an address becomes the source. Each route in the main table that belongs to the network and leaves through one of
// its interfaces gets a preferred twin that sets "src". The twin is two routes, one for each half of the destination
// (0.0.0.0/1 and 128.0.0.0/1 for the default route). It wins by prefix length, so `ip route del`, `add` and `replace`,
// or a DHCP client, find the original where they expect it. A host route has no halves, so its twin is placed before it
// (IPv4), or has a better metric.
//
// Routes created by others are never changed or deleted. When an IPv4 address is removed, the kernel deletes every
// route that uses it as source, so nothing is left behind, whoever removes it. The kernel does that only in the main
// table, which is why the twins have no table of their own. From an IPv6 route it removes only the source, and the next
// check deletes the twin.
//
// This applies to traffic routed by the main table, not to policy routing or to routes with several next hops.

// KeepSources sets the source address for each network, and removes routes that were created for other sources. It is
// called repeatedly, because routes come and go (DHCP, router advertisements, a Steerer), and changes nothing if all is
// in order.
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

// A wantedSource is a network's source address for one family.
type wantedSource struct {
	addr   netip.Addr
	subnet netip.Prefix // the network's subnet on this node
	links  map[int]*netInterface
	avoid  []netip.Addr
}

// wantedSources returns the networks' current source addresses on this node. A family for which the node has none gets
// an entry without an address.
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

// subnetOf returns the subnet of a local address: that of another address on the interfaces, or else its own.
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
		return false // it has another explicit source, or belongs to another network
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

// satisfied reports whether traffic on the route already gets an acceptable source address.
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
		return true // an address to avoid is added as not preferred
	}
	for _, own := range w.links[r.LinkIndex].addresses { // the kernel takes a primary address
		if !own.secondary && slices.Contains(w.avoid, own.prefix.Addr()) {
			return false
		}
	}
	return true
}

// planSources returns the routes to delete and the routes to add, in that order. With all, it covers every route ever
// created here; otherwise only those on the networks' interfaces.
//
// The kernel uses the first of the routes to a destination. Twins are created for the first route and its successors,
// up to one that must not have a twin. So twins never change the outgoing interface.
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
	late := map[string]bool{} // way keys where a twin comes after the route that it should precede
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
		var theirs []netlink.Route // routes of networks outside this call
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
		slices.Reverse(want) // each is inserted before the existing ones
		add = append(add, want...)
	}
	return drop, add
}

// wayKey returns a key shared by competing routes and their twins.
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

// twinsOf builds the twins for the routes with one way key, best first. Twins in theirs are kept.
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
			continue // the kernel would reject a duplicate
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

// sourceOf returns the source settings for an address's network on this node, or nil if there are none.
func sourceOf(all []*netInterface, a *executor.Address, w executor.WantedAddress) *SourceNetwork {
	if len(a.Sources) == 0 {
		return nil
	}
	n := &SourceNetwork{Network: a.Network}
	free := *a
	free.Interface = "" // outgoing traffic uses the network's interfaces, wherever this address is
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

// settleSource updates the node's source address on the address's network after its addresses have changed. It returns
// a clause for the operator. Failures are retried at the next check of the networks.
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
