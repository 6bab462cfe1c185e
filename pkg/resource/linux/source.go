package linux

import "net/netip"

// A SourceNetwork specifies this node's source address on one of the cluster's networks, for senders that do not bind
// to an address.
type SourceNetwork struct {
	Network    string
	Interfaces []string // this node's interfaces on the network
	// Sources lists candidate source addresses of both families; the first one that the node has is used. While it has
	// none of a family, nothing is changed for that family.
	Sources []netip.Addr
	// Avoid, if given, lists addresses that must not be the source. Routes that would use none of them are left alone.
	Avoid []netip.Addr
}
