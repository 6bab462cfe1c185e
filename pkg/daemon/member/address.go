package member

import (
	"net"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// RecordFormat is the format of the small records in a node's state directory. Increment it when a version that knows
// the old format must not act on the new one.
const RecordFormat = 1

// DialAddresses lists host:port of a node, one for each network, in the definition's order.
func DialAddresses(d *cluster.Definition, n *cluster.Node, port string) []string {
	var out []string
	for _, w := range d.Networks {
		if a, ok := n.Addresses[w.Name]; ok {
			out = append(out, net.JoinHostPort(PlainAddress(a), port))
		}
	}
	return out
}

// PlainAddress strips the prefix length.
func PlainAddress(address string) string {
	plain, _, _ := strings.Cut(address, "/")
	return plain
}
