package pacemaker

import (
	"net/netip"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

// maxNetworks is more than any machine has. Further subnets share the first network.
const maxNetworks = 64

// networks guesses the networks of service addresses, which a CIB does not name.
type networks struct {
	b           *importer.Builder
	bySubnet    map[netip.Prefix]string
	byInterface map[string]string
}

// of returns the network of a service address, and adds it if it is new. Addresses share a network if they have the
// same subnet or interface. bits and nic may be unknown.
func (n *networks) of(address netip.Addr, bits int, nic string) string {
	routed := !address.IsValid() || bits == address.BitLen()
	if bits == 0 || routed {
		bits = 24
		if address.Is6() {
			bits = 64
		}
	}
	subnet, _ := address.Prefix(bits)
	name := n.bySubnet[subnet]
	if name == "" {
		name = n.withNodeIn(subnet)
	}
	if name == "" {
		name = n.byInterface[nic]
	}
	switch {
	case name != "":
	case routed || len(n.b.Def.Networks) >= maxNetworks:
		name = n.first()
	default:
		name = n.add()
	}
	n.bySubnet[subnet] = name
	if nic != "" && n.byInterface[nic] == "" {
		n.byInterface[nic] = name
	}
	return name
}

func (n *networks) withNodeIn(subnet netip.Prefix) string {
	for _, network := range n.b.Def.Networks[:min(rings, len(n.b.Def.Networks))] {
		for _, node := range n.b.Def.Nodes {
			if own, err := netip.ParseAddr(node.Addresses[network.Name]); err == nil && subnet.Contains(own) {
				return network.Name
			}
		}
	}
	return ""
}

func (n *networks) first() string {
	if len(n.b.Def.Networks) == 0 {
		return n.add()
	}
	return n.b.Def.Networks[0].Name
}

func (n *networks) add() string {
	name := n.b.NewName("network", "lan")
	n.b.Def.Networks = append(n.b.Def.Networks, cluster.Network{Name: name})
	if len(n.b.Def.Networks) > 1 {
		n.b.Note("A CIB names no networks, so the file has one for each subnet or interface of the service addresses. " +
			"Merge those that are one network")
	}
	return name
}
