package powerha

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// PowerHA's command has no word for the clients of an export. So a new one admits the group's nodes, which mount it from
// each other, and the hosts that its line in the exports file names.

// namesAccess reports whether the options of an export list its clients themselves.
func namesAccess(options string) bool { return strings.Contains(","+options, ",access=") }

// hostsIn lists the hosts to which options in AIX's form give rights.
func hostsIn(options string) (hosts []string) {
	for option := range strings.SplitSeq(options, ",") {
		if key, list, ok := strings.Cut(option, "="); ok && slices.Contains([]string{"root", "rw", "ro"}, key) {
			hosts = append(hosts, strings.FieldsFunc(list, func(r rune) bool { return r == ':' })...)
		}
	}
	return hosts
}

// nodesAsClients lists the names or addresses by which the group's server knows these nodes. A node may send from any
// of its addresses. AIX separates clients by colons, so it gets no IPv6 address.
func nodesAsClients(d *cluster.Definition, g *cluster.ResourceGroup, nodes []string, onlyIPv4 bool) (clients []string) {
	add := func(text string) {
		host, _, _ := strings.Cut(text, "/")
		if a, err := netip.ParseAddr(host); err == nil && (a.Is4() || !onlyIPv4 && strings.Contains(a.String(), "::")) {
			clients = withClients(clients, []string{a.String()})
		}
	}
	for _, name := range nodes {
		n, known := d.Node(name), len(clients)
		for i := 0; n != nil && i < len(d.Networks); i++ {
			add(n.Addresses[d.Networks[i].Name])
		}
		if len(clients) == known {
			clients = append(clients, name)
		}
		for _, p := range d.PersistentIPs {
			if p.Node == name {
				add(p.Address)
			}
		}
	}
	for _, name := range g.ServiceIPs {
		if s := d.ServiceIP(name); s != nil {
			add(s.Address)
		}
	}
	return clients
}

// withClients appends those clients that the list does not admit yet.
func withClients(list, more []string) []string {
	for _, client := range more {
		address, _ := netip.ParseAddr(client)
		if !slices.ContainsFunc(list, func(have string) bool {
			network, _ := netip.ParsePrefix(have)
			return have == client || have == cluster.AllClients || network.Contains(address)
		}) {
			list = append(list, client)
		}
	}
	return list
}

// admit lets nodes that have joined the group mount one of its exports.
func admit(d *cluster.Definition, g *cluster.ResourceGroup, dir string, nodes []string) {
	for _, name := range g.NFSExports {
		if e := d.NFSExport(name); e != nil && len(nodes) > 0 && len(e.Clients) > 0 && cluster.Below(dir, e.Directory) {
			hasIPv6 := slices.ContainsFunc(e.Clients, func(client string) bool { return strings.Contains(client, ":") })
			e.Clients = withClients(e.Clients, nodesAsClients(d, g, nodes, !hasIPv6))
		}
	}
}
