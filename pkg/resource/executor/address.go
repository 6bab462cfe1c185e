package executor

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// An Address is a service or persistent IP, resolved for this node.
type Address struct {
	Label   string
	Address string // without prefix length
	Prefix  int    // if 0, that of the interface's own address on the network
	Network string
	// NodeAddress is this node's own address on the network (CIDR or plain); the interface that carries it is a candidate.
	NodeAddress  string
	Interface    string // forced interface; chosen automatically if empty
	Distribution string // the network's RESOURCE_DIST_PREF; AC if empty
	// Interfaces are the node's interfaces on the network, the preferred one first. If empty, they are found by their
	// addresses.
	Interfaces []string
	// Failed lists the interfaces that a monitor has found faulty. They get an address only if there is no alternative.
	Failed []string
	// Services are the cluster's other service IPs, and Persistent is this node's persistent IP on the network, if any.
	// The distribution preference uses both to choose an interface.
	Services   []string
	Persistent string
	// Sources lists candidate source addresses for the network; the first one that this node has is used. If it is
	// empty, the system chooses. NeverSource means that the service IPs must not be the source, and nothing else is
	// changed.
	Sources     []string
	NeverSource bool
	// Routed means that the platform decides where the address leads, so the network is neither asked nor told. Router is
	// the agent that tells the platform, or nil.
	Routed bool                           `json:",omitempty"`
	Router *cluster.ApplicationController `json:",omitempty"`
}

// A WantedAddress is a parsed Address.
type WantedAddress struct {
	Addr   netip.Addr
	Prefix int        // 0 if still to be determined
	Node   netip.Addr // the node's own address on the network; invalid if not given
}

// Wanted parses the address. The error describes the problem in the definition.
func (a *Address) Wanted() (WantedAddress, error) {
	if a == nil {
		return WantedAddress{}, errors.New("internal error: the resource has no address")
	}
	var w WantedAddress
	var err error
	if w.Addr, err = netip.ParseAddr(a.Address); err != nil {
		return w, fmt.Errorf("address %q of %s is not an IP address: %w", a.Address, a.Label, err)
	}
	w.Addr = w.Addr.Unmap()
	if !w.Addr.IsGlobalUnicast() || w.Addr.Zone() != "" {
		return w, fmt.Errorf("address %s of %s cannot be a service address: use a unicast address that is neither loopback nor "+
			"link-local", a.Address, a.Label)
	}
	if w.Prefix = a.Prefix; w.Prefix < 0 || w.Prefix > w.Addr.BitLen() {
		return w, fmt.Errorf("prefix length %d of %s is not between 1 and %d", a.Prefix, a.Label, w.Addr.BitLen())
	}
	if a.Routed && w.Prefix == 0 {
		w.Prefix = w.Addr.BitLen()
	}
	if a.NodeAddress == "" {
		return w, nil
	}
	text, _, _ := strings.Cut(a.NodeAddress, "/")
	if w.Node, err = netip.ParseAddr(text); err != nil {
		return w, fmt.Errorf("this node's address %q on network %s is not an IP address: %w", a.NodeAddress, a.Network, err)
	}
	w.Node = w.Node.Unmap()
	return w, nil
}

// PrefixOn returns the prefix length for the address on an interface with the given addresses. In order of preference,
// it is the length in the definition, that of the node's own address, that of any address whose subnet contains it, or
// that of a single host. Wanted has set the last for a routed address, which may belong to no subnet.
func (w WantedAddress) PrefixOn(own []netip.Prefix) int {
	if w.Prefix != 0 {
		return w.Prefix
	}
	for _, p := range own {
		if p.Addr() == w.Node && w.Node.Is4() == w.Addr.Is4() {
			return p.Bits()
		}
	}
	for _, p := range own {
		if p.Addr() != w.Addr && p.Masked().Contains(w.Addr) {
			return p.Bits()
		}
	}
	return w.Addr.BitLen()
}

// NoInterface explains why the address has no interface on this node: the interface set in the definition does not
// exist, the node's interfaces on the network do not exist, no interface carries the node's own address, or none has an
// address in the subnet.
func (a *Address) NoInterface(w WantedAddress) error {
	switch {
	case a.Interface != "":
		return fmt.Errorf("interface %s, which the definition sets for %s, does not exist on this node", a.Interface, a.Label)
	case len(a.Interfaces) > 0:
		return fmt.Errorf("none of this node's interfaces on network %s (%s) exists; configure them on this node, or correct the "+
			"node's interfaces in the definition", a.Network, strings.Join(a.Interfaces, ", "))
	case w.Node.IsValid():
		return fmt.Errorf("no interface of this node has %s, its address on network %s; check that the interface is "+
			"configured, or correct the node's address in the definition", w.Node, a.Network)
	}
	return fmt.Errorf("no interface of this node has an address in the subnet of %s", a.Address)
}

// RoutedHint is for an address that is in use by a machine which also answers for the node's own address.
const RoutedHint = "That machine also answers for the node's own address, as the network of a cloud does. " +
	"If the platform routes the address, set ROUTED=true"
