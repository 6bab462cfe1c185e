package attribute

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// NetworkFor finds the only network that can carry a client-facing address: it is not private, and one of the nodes has
// an address on it in the same subnet. A network with no known subnet qualifies if no other fits. The error lists the
// networks.
func NetworkFor(d *cluster.Definition, a netip.Addr, nodes []string) (string, error) {
	var fit, open, all, choices []string
	for i := range d.Networks {
		w := &d.Networks[i]
		if w.Private {
			continue
		}
		known, within, subnet := false, false, ""
		for _, name := range nodes {
			n := d.Node(name)
			if n == nil {
				continue
			}
			if p, err := netip.ParsePrefix(n.Addresses[w.Name]); err == nil {
				known, within, subnet = true, within || p.Contains(a), p.Masked().String()
			}
		}
		switch {
		case within:
			fit = append(fit, w.Name)
		case !known:
			open = append(open, w.Name)
		}
		all = append(all, strings.TrimSpace(w.Name+" "+subnet))
		choices = append(choices, "NETWORK="+w.Name)
	}
	if len(fit) == 0 {
		fit = open
	}
	switch {
	case len(fit) == 1:
		return fit[0], nil
	case len(all) == 0:
		return "", because(ErrNotFound, "the cluster has no network for clients; add one (clmgr add network NAME) and the nodes' addresses on it")
	case len(fit) == 0:
		return "", because(ErrNotFound, "%s does not belong to a subnet of the cluster's networks (%s). "+
			"If the address is right and clients reach it there, add %s, and its prefix length if it has none",
			a, strings.Join(all, ", "), strings.Join(choices, " or "))
	}
	return "", because(ErrMissing, "%s fits several networks; use NETWORK= with one of %s", a, strings.Join(fit, ", "))
}

// usualNetwork returns the only network on which nodes have addresses, or the only network defined. It returns "" if
// the user must name one. It ignores a network that was created with the cluster and that no node uses any more.
func usualNetwork(d *cluster.Definition) string {
	var used []string
	for i := range d.Networks {
		name := d.Networks[i].Name
		if slices.ContainsFunc(d.Nodes, func(n cluster.Node) bool { return n.Addresses[name] != "" }) {
			used = append(used, name)
		}
	}
	switch {
	case len(used) == 1:
		return used[0]
	case len(d.Networks) == 1:
		return d.Networks[0].Name
	}
	return ""
}
