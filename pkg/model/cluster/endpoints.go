package cluster

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/endpoint"
)

// The types of the monitors that ask a service over the network.
const (
	MonitorPort = "port"
	MonitorURL  = "url"
)

// Asks reports whether the monitor asks a port or a URL.
func (m *ApplicationMonitor) Asks() bool { return m.Type == MonitorPort || m.Type == MonitorURL }

// Endpoint returns the port or URL that the monitor asks.
func (m *ApplicationMonitor) Endpoint() endpoint.Endpoint {
	return endpoint.Endpoint{Port: m.Port, URL: m.URL, Host: m.Host}
}

// PlaceOfGroup returns the addresses at which a node may find the applications of a group.
func (d *Definition) PlaceOfGroup(group, node string) endpoint.Place {
	return d.place(node, func(g *ResourceGroup) bool { return g.Name == group })
}

// PlaceOfCondition returns the addresses at which a node may find the service that a condition asks.
func (d *Definition) PlaceOfCondition(condition, node string) endpoint.Place {
	return d.place(node, func(g *ResourceGroup) bool { return slices.Contains(g.Conditions, condition) })
}

func (d *Definition) place(node string, serves func(*ResourceGroup) bool) endpoint.Place {
	var p endpoint.Place
	for i := range d.ResourceGroups {
		if !serves(&d.ResourceGroups[i]) {
			continue
		}
		for _, label := range d.ServiceIPsOn(&d.ResourceGroups[i], node) {
			if s := d.ServiceIP(label); s != nil {
				p.Service = withAddress(p.Service, s.Address)
			}
		}
	}
	p.Own = d.ownAddresses(node)
	return p
}

// ownAddresses lists the addresses that never leave a node.
func (d *Definition) ownAddresses(node string) []netip.Addr {
	var out []netip.Addr
	if n := d.Node(node); n != nil {
		for _, network := range slices.Sorted(maps.Keys(n.Addresses)) {
			out = withAddress(out, n.Addresses[network])
		}
	}
	for _, own := range d.PersistentIPs {
		if own.Node == node {
			out = withAddress(out, own.Address)
		}
	}
	return out
}

// withAddress appends an address, which may have a prefix length. Every node has the loopback addresses, so they are
// left out.
func withAddress(list []netip.Addr, address string) []netip.Addr {
	address, _, _ = strings.Cut(address, "/")
	if a, err := netip.ParseAddr(address); err == nil && !a.IsLoopback() {
		return append(list, a.Unmap())
	}
	return list
}

// monitorEndpoint checks the port, URL and host of a monitor of any type.
func (v resourceRules) monitorEndpoint(p string, m *ApplicationMonitor) {
	for _, f := range []struct {
		key   string // also the type that has it
		given bool
		want  string
	}{{MonitorPort, m.Port != 0, "a TCP port, for example 80"}, {MonitorURL, m.URL != "", endpoint.ExampleURL}} {
		switch {
		case m.Type == f.key && !f.given:
			v.add(p+f.key, f.want, "a monitor of type %s needs a %s", m.Type, f.key)
		case m.Type != f.key && f.given:
			v.add(p+f.key, "leave it out, or use type "+f.key, "a monitor of type %s has no %s", m.Type, f.key)
		}
	}
	if m.Asks() && m.MonitorMethod != "" {
		v.add(p+"monitor_method", "leave it out, or use type custom", "a monitor of type %s has no monitor_method", m.Type)
	}
	m.Endpoint().Check(func(key, want, format string, args ...any) { v.add(p+key, want, format, args...) })
	v.notOneNode(p, m.Endpoint())
}

// notOneNode refuses an endpoint that names one of several nodes. The others would report that node's health as theirs.
func (v resourceRules) notOneNode(p string, e endpoint.Endpoint) {
	host := e.Destination()
	if host == "" || len(v.d.ServingNodes()) < 2 {
		return
	}
	key := "url"
	if e.Host != "" {
		key = "host"
	}
	a, _ := netip.ParseAddr(host) // a name equals no address
	for _, node := range v.d.ServingNodes() {
		if strings.EqualFold(host, node) && node != "localhost" || slices.Contains(v.d.ownAddresses(node), a.Unmap()) {
			v.add(p+key, "the service address, or localhost", "%s is node %s, so the other nodes would ask it and not "+
				"themselves", host, node)
		}
	}
}
