// Package firewall reads how the rules of nftables and iptables treat the clients of a service. A probe from another
// member cannot show that, because rules may tell members from clients, and a standby lacks the service address.
//
// It follows the first packet of a client through the rules. Much about a client is unknown, such as its address, so
// the answer means something only beside another node's.
package firewall

import (
	"net/netip"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

// Rules are those that incoming packets pass.
type Rules struct {
	chains map[chainName]*chain
	links  []link
}

// A link is a network that an interface is on.
type link struct {
	name    string
	network netip.Prefix
}

// A Treatment says what the rules do with the clients of one service.
type Treatment = drift.Treatment

// severity orders treatments, because a packet must get through every table.
func severity(t Treatment) int {
	return slices.Index([]bool{t.Open() && !t.Accepts, t.Open(), t.Accepts && !t.Drops, t.Accepts, t.AcceptsSome && !t.Drops, !t.Drops, true}, true)
}

// Of returns the most severe treatment of a TCP port at some addresses. Rules that accept only members do not count.
func (r Rules) Of(port uint16, addresses, members []netip.Addr) (worst Treatment) {
	if len(addresses) == 0 {
		addresses = []netip.Addr{netip.IPv4Unspecified()}
	}
	for _, address := range addresses {
		p := packet{port: port, to: address, members: members}
		for _, l := range r.links {
			if l.network.Contains(address) {
				p.links = append(p.links, l.name)
			}
		}
		for name, c := range r.chains {
			if !c.entry || name.Family != "inet" && name.Family != p.family() {
				continue
			}
			t := r.follow(p, name)
			if t.Unknown {
				return t
			}
			if severity(t) > severity(worst) {
				worst = t
			}
		}
	}
	return worst
}
