package cluster

import (
	"fmt"
	"net/netip"
	"slices"
)

// isEdge reports whether an address is the first or the last of an IPv4 subnet, which name the subnet itself and all its
// machines.
func isEdge(a netip.Addr, subnet netip.Prefix) bool {
	p := subnet.Masked()
	return a.Is4() && p.Contains(a) && p.Bits() < 31 && (a == p.Addr() || !p.Contains(a.Next()))
}

// EdgeAddresses lists the service and persistent addresses that are the first or last of their subnet, unless before has
// that fault too. before may be nil. Validate lets such an address pass if it has a prefix length, because released
// versions have stored it, and their definitions must stay usable.
func (d *Definition) EdgeAddresses(before *Definition) (out []Problem) {
	check := func(path, address, network string, bits int) {
		a, err := netip.ParseAddr(address)
		if err != nil {
			return
		}
		subnets := []netip.Prefix{}
		if bits > 0 {
			subnets = append(subnets, netip.PrefixFrom(a, bits))
		}
		for i := range d.Nodes {
			if p, err := netip.ParsePrefix(d.Nodes[i].Addresses[network]); err == nil && bits > 0 {
				subnets = append(subnets, p)
			}
		}
		if at := slices.IndexFunc(subnets, func(p netip.Prefix) bool { return isEdge(a, p) }); at >= 0 {
			out = append(out, Problem{Path: path, Want: "an address between them",
				Text: fmt.Sprintf("%s is the first or last address of %s, so a machine cannot have it", a, subnets[at].Masked())})
		}
	}
	for i, s := range d.ServiceIPs {
		check(fmt.Sprintf("service_ips[%d].address", i), s.Address, s.Network, s.Prefix)
	}
	for i, p := range d.PersistentIPs {
		check(fmt.Sprintf("persistent_ips[%d].address", i), p.Address, p.Network, p.Prefix)
	}
	if before == nil || len(out) == 0 {
		return out
	}
	old := before.EdgeAddresses(nil)
	return slices.DeleteFunc(out, func(p Problem) bool {
		return slices.ContainsFunc(old, func(o Problem) bool { return o.Text == p.Text })
	})
}
